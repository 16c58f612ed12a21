/** Shows one file, folder or symbolic link, with its size and the buttons that open and download it. */
import type { JSX } from 'preact'
import { mediaOf } from '../../../../src/api/client/media/media-type.ts'
import type { Item } from '../../content/location.ts'
import { blobLimit, fileNameOf } from '../../content/media.ts'
import { sizeOf } from '../../content/order.ts'
import type { Content, Folder } from '../../content/read.ts'
import { archiveOf } from '../../content/read.ts'
import { capitalized } from '../../format.ts'
import { Empty, formatBytes, LinkButton, plural } from '../../ui/index.ts'
import { DownloadButton } from './download.tsx'
import type { FolderProps } from './folder.tsx'
import { FolderContent } from './folder.tsx'
import { PreviewBody, usePreview } from './preview.tsx'

interface ItemProps extends Omit<FolderProps, 'folder' | 'cid'> {
  readonly item: Item
  /** Further buttons, beside the one that downloads the item. */
  readonly actions: JSX.Element | undefined
}

function FileItem (
  { client, item: { cid }, links, title, actions, size, head }: ItemProps & Extract<Content, { kind: 'file' }>
): JSX.Element {
  const media = mediaOf(head)
  const fileName = fileNameOf(title, head)
  // Does not append an extension to text files, whose extensions vary and may be absent, as in "Makefile".
  const savedName = media?.kind === 'text' ? title : fileName
  const file = { client, cid, title, size, media, url: links?.view(fileName) }
  const preview = usePreview(file)
  const sizeText = size === undefined
    ? []
    : `${formatBytes(size)}${client.encryption === undefined ? '' : ' encrypted'}`
  const isWhole = media !== undefined && (size ?? 0) <= blobLimit(media)
  const openUrl = file.url ?? (isWhole && 'blobUrl' in preview ? preview.blobUrl : undefined)
  return (
    <>
      <div class="content-bar file-bar">
        <p class="muted num">{[sizeText, media?.type ?? []].flat().join(' · ')}</p>
        <div class="view-actions">
          {media !== undefined && openUrl !== undefined && (
            <LinkButton icon="open" href={openUrl} external>Open</LinkButton>
          )}
          <DownloadButton
            label="Download"
            name={savedName}
            url={links?.download(savedName)}
            open={(signal) => ({ size, content: client.cat(cid, { signal, timeout: 0 }) })}
          />
          {actions}
        </div>
      </div>
      <PreviewBody preview={preview} file={file} />
    </>
  )
}

/** Returns a summary such as `2 folders, 12 files, 48 MB in total`. The total includes the subfolders. */
function summaryOf ({ entries, isTruncated }: Folder): string {
  if (entries.length === 0) return ''
  const folders = entries.filter(({ type }) => type === 'directory').length
  const sizes = entries.map(sizeOf)
  const total = formatBytes(sizes.reduce<number>((sum, size = 0) => sum + size, 0))
  return (isTruncated ? 'At least ' : '') + [
    ...folders === 0 ? [] : [plural(folders, 'folder')],
    ...folders === entries.length ? [] : [plural(entries.length - folders, 'file')],
    sizes.includes(undefined) ? `${total} without subfolders` : `${total} in total`
  ].join(', ')
}

export function ItemContent (props: ItemProps): JSX.Element {
  const { item: { cid, content }, links, title, actions } = props
  if (content.kind === 'file') return <FileItem {...props} {...content} />
  if (content.kind === 'unreadable' || content.kind === 'hidden') {
    return (
      <Empty
        icon="lock"
        title={content.kind === 'hidden' ? 'The file names are hidden' : 'Encrypted file'}
        action={actions}
      >
        {capitalized(content.reason)}.
      </Empty>
    )
  }
  if (content.kind === 'symlink') {
    return (
      <p>
        Symbolic link to <bdi class="mono">{content.target}</bdi>
      </p>
    )
  }
  return (
    <>
      <div class="content-bar">
        <p class="muted num">{summaryOf(content)}</p>
        <div class="view-actions">
          {actions}
          {props.client.encryption !== 'locked' && (
            <DownloadButton
              label="Download as ZIP"
              name={`${title}.zip`}
              url={links?.archive(title)}
              open={async (signal) => await archiveOf(props.client, cid, title, { signal })}
            />
          )}
        </div>
      </div>
      <FolderContent {...props} cid={cid} folder={content} />
    </>
  )
}
