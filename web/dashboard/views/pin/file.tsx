/** Previews and downloads a file. */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { problemText } from '../../problem.ts'
import type { Session } from '../../session/session.ts'
import { Button, formatBytes, LinkButton, Notice, Progress, toastError } from '../../ui/index.ts'
import type { Media } from './media.ts'
import { autoPreviewLimit, fileNameOf, mediaOf, previewLimit } from './media.ts'

interface ReadOptions {
  readonly type: string
  /** Maximum number of bytes to read. */
  readonly limit?: number | undefined
  readonly signal: AbortSignal
  readonly onBytes: (bytes: number) => void
}

/** Maximum number of chunks, typically 64 to 256 KiB each, to buffer before moving them into a Blob. */
const partsInMemory = 256

/** Reads a file into a Blob, which browsers keep on disk if it is large. */
async function readBlob (
  session: Session,
  target: string,
  { type, limit = Infinity, signal, onBytes }: ReadOptions
): Promise<Blob> {
  let parts: BlobPart[] = []
  let bytes = 0
  for await (const chunk of session.client.cat(target, { signal, timeout: 0 })) {
    parts.push(chunk.slice())
    // Merges the buffered chunks into a Blob, because they occupy the page's memory until then.
    if (parts.length >= partsInMemory) parts = [new Blob(parts)]
    bytes += chunk.length
    onBytes(bytes)
    if (bytes >= limit) break
  }
  return new Blob(parts, { type }).slice(0, Math.min(bytes, limit), type)
}

function save (blob: Blob, name: string): void {
  const url = URL.createObjectURL(blob)
  const link = document.createElement('a')
  link.href = url
  link.download = name
  link.click()
  setTimeout(() => {
    URL.revokeObjectURL(url)
  }, 60_000)
}

type Preview =
  | { readonly kind: 'none' }
  | { readonly kind: 'reading', readonly bytes: number }
  | { readonly kind: 'failed', readonly error: string }
  | { readonly kind: 'text', readonly text: string }
  | { readonly kind: 'url', readonly url: string }

interface FileProps {
  readonly session: Session
  readonly target: string
  readonly title: string
  readonly size: number | undefined
  readonly head: Uint8Array
}

function usePreview ({ session, target, size }: FileProps, media: Media | undefined): readonly [Preview, () => void] {
  const [preview, setPreview] = useState<Preview>({ kind: 'none' })
  const abort = useRef<AbortController>(undefined)
  const read = async (): Promise<void> => {
    if (media === undefined) return
    const controller = new AbortController()
    abort.current = controller
    setPreview({ kind: 'reading', bytes: 0 })
    try {
      const blob = await readBlob(session, target, {
        type: media.type,
        limit: previewLimit(media.kind),
        signal: controller.signal,
        onBytes: (bytes) => {
          setPreview({ kind: 'reading', bytes })
        }
      })
      setPreview(
        media.kind === 'text'
          ? { kind: 'text', text: await blob.text() }
          : { kind: 'url', url: URL.createObjectURL(blob) }
      )
    } catch (error) {
      if (!controller.signal.aborted) setPreview({ kind: 'failed', error: problemText(error) })
    }
  }
  useEffect(() => {
    if (media !== undefined && (media.kind === 'text' || (size !== undefined && size <= autoPreviewLimit))) void read()
    return () => {
      abort.current?.abort()
    }
  }, [])
  const url = preview.kind === 'url' ? preview.url : undefined
  useEffect(() => () => {
    if (url !== undefined) URL.revokeObjectURL(url)
  }, [url])
  return [preview, () => {
    void read()
  }]
}

function PreviewBody (
  { preview, media, title, size }: {
    readonly preview: Preview,
    readonly media: Media,
    readonly title: string,
    readonly size: number | undefined
  }
): JSX.Element | null {
  switch (preview.kind) {
    case 'none':
      return null
    case 'reading':
      return (
        <Progress
          label="Loading the preview"
          value={size === undefined || size === 0
            ? undefined
            : preview.bytes / Math.min(size, previewLimit(media.kind))}
          text={formatBytes(preview.bytes)}
        />
      )
    case 'failed':
      return <Notice tone="error">Could not load the preview: {preview.error}</Notice>
    case 'text':
      return (
        <>
          <pre class="preview-text" tabIndex={0} role="region" aria-label={`Text of ${title}`}>{preview.text}</pre>
          {size !== undefined && size > previewLimit('text') && (
            <p class="muted">Showing the first {formatBytes(previewLimit('text'))} of {formatBytes(size)}.</p>
          )}
        </>
      )
    case 'url':
      if (media.kind === 'image') return <img class="preview-image" src={preview.url} alt={title} />
      return media.kind === 'audio'
        ? <audio class="preview-media" controls src={preview.url} aria-label={title} />
        : <video class="preview-media" controls src={preview.url} aria-label={title} />
  }
}

function Download ({ session, target, title, size, head }: FileProps): JSX.Element {
  const [bytes, setBytes] = useState<number>()
  const abort = useRef<AbortController>(undefined)
  const fileName = fileNameOf(title, head)
  // Does not append an extension to text files, whose extensions vary and may be absent, as in "Makefile".
  const savedName = mediaOf(head)?.kind === 'text' ? title : fileName
  const download = async (): Promise<void> => {
    const controller = new AbortController()
    abort.current = controller
    setBytes(0)
    try {
      save(
        await readBlob(session, target, {
          type: 'application/octet-stream',
          signal: controller.signal,
          onBytes: setBytes
        }),
        savedName
      )
    } catch (error) {
      if (!controller.signal.aborted) toastError(`Could not download ${title}`, error)
    } finally {
      setBytes(undefined)
    }
  }
  const url = session.contentUrl?.(target)
  if (bytes !== undefined) {
    return (
      <div class="downloading">
        <Progress
          label={`Download of ${title}`}
          value={size === undefined || size === 0 ? undefined : bytes / size}
          text={formatBytes(bytes)}
        />
        <Button
          tone="quiet"
          icon="close"
          label="Cancel the download"
          onClick={() => {
            abort.current?.abort()
          }}
        />
      </div>
    )
  }
  return (
    <div class="form-actions">
      {url !== undefined && (
        <LinkButton icon="open" href={`${url}?filename=${encodeURIComponent(fileName)}`} external>Open</LinkButton>
      )}
      <Button
        icon="download"
        onClick={() => {
          void download()
        }}
      >
        Download
      </Button>
    </div>
  )
}

export function FileContent (props: FileProps): JSX.Element {
  const { title, size, head } = props
  const media = mediaOf(head)
  const [preview, read] = usePreview(props, media)
  const isTooLarge = media !== undefined && media.kind !== 'text' && size !== undefined
    && size > previewLimit(media.kind)
  return (
    <div class="file">
      <div class="file-head">
        <p>
          <strong>{title}</strong>{' '}
          <span class="muted num">
            {size === undefined ? '' : formatBytes(size)}
            {media === undefined ? '' : ` · ${media.type}`}
          </span>
        </p>
        <Download {...props} />
      </div>
      {media !== undefined && !isTooLarge && preview.kind === 'none' && media.kind !== 'text' && (
        <div>
          <Button onClick={read}>Preview</Button>
        </div>
      )}
      {media !== undefined && <PreviewBody preview={preview} media={media} title={title} size={size} />}
      {isTooLarge && <p class="muted">This file is too large to preview.</p>}
    </div>
  )
}
