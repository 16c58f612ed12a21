/** The Add view: uploads files and folders, or pins existing content by CID. */
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { namesTogether } from '../../../../src/pin/names.ts'
import type { Session } from '../../session/session.ts'
import { Button, Choice, formatBytes, formatCount, Icon, Panel, plural, ViewHead } from '../../ui/index.ts'
import { clashIn } from '../../uploads/name-clashes.ts'
import type { UploadItem } from '../../uploads/uploads.ts'
import { uploadsOf } from '../../uploads/uploads.ts'
import type { OptionsError } from '../pin-options.tsx'
import { emptyOptions, OptionsFields, requestFrom } from '../pin-options.tsx'
import { stage, useStaged } from './drop.tsx'
import { itemsOfFiles, together } from './items.ts'
import { PinForm } from './pin.tsx'
import { maxRows, UploadList } from './uploads.tsx'
import '../../styles/add.css'

type Grouping = 'each' | 'together'
const groupings: ReadonlyArray<readonly [Grouping, string]> = [['each', 'Separate files'], ['together', 'One folder']]

function Chooser ({ onItems }: { readonly onItems: (items: readonly UploadItem[]) => void }): JSX.Element {
  const files = useRef<HTMLInputElement>(null)
  const folder = useRef<HTMLInputElement>(null)
  const take = (input: HTMLInputElement): void => {
    onItems(itemsOfFiles([...input.files ?? []]))
    input.value = ''
  }
  return (
    <div class="chooser">
      <Icon name="upload" size={24} />
      <p>Drop files or folders here, or anywhere on the page</p>
      <div class="form-actions">
        <Button
          icon="file"
          onClick={() => {
            files.current?.click()
          }}
        >
          Choose files
        </Button>
        <Button
          icon="folder"
          onClick={() => {
            folder.current?.click()
          }}
        >
          Choose a folder
        </Button>
      </div>
      <input
        ref={files}
        class="sr-only"
        type="file"
        multiple
        tabIndex={-1}
        aria-label="Files to add"
        onChange={(event) => {
          take(event.currentTarget)
        }}
      />
      <input
        ref={folder}
        class="sr-only"
        type="file"
        tabIndex={-1}
        aria-label="Folder to add"
        {...{ webkitdirectory: true }}
        onChange={(event) => {
          take(event.currentTarget)
        }}
      />
    </div>
  )
}

function StagedList (
  { items, onRemove }: { readonly items: readonly UploadItem[], readonly onRemove: (item: UploadItem) => void }
): JSX.Element {
  return (
    <ul class="staged" aria-label="Files to upload">
      {items.slice(0, maxRows).map((item, index) => (
        <li key={`${item.title} ${index}`}>
          <Icon name={item.isFolder ? 'folder' : 'file'} />
          <span class="staged-name">{item.title}</span>
          <span class="muted num">
            {item.isFolder ? `${plural(item.entries.filter(({ kind }) => kind === 'file').length, 'file')}, ` : ''}
            {formatBytes(item.bytes)}
          </span>
          <Button
            tone="quiet"
            icon="close"
            label={`Remove ${item.title}`}
            onClick={() => {
              onRemove(item)
            }}
          />
        </li>
      ))}
      {items.length > maxRows && <li>And {formatCount(items.length - maxRows)} more</li>}
    </ul>
  )
}

function FilesForm ({ session }: { readonly session: Session }): JSX.Element {
  const [items, setItems] = useStaged()
  const [draft, setDraft] = useState(emptyOptions)
  const [grouping, setGrouping] = useState<Grouping>('each')
  const [error, setError] = useState<OptionsError>()
  const [clash, setClash] = useState<string>()
  const isFolder = items.length > 1 && grouping === 'together'
  // Offers the name field only if the upload creates a single pin, because several pins with one name would be
  // indistinguishable.
  const hasName = items.length === 1 || isFolder
  const add = async (event: Event): Promise<void> => {
    event.preventDefault()
    const parsed = requestFrom(draft)
    if ('error' in parsed) return setError(parsed.error)
    // Ignores read errors here, because the upload itself reports an unreadable file.
    const found = isFolder ? await clashIn(items.flatMap(({ entries }) => entries)).catch(() => undefined) : undefined
    setClash(found)
    if (found !== undefined) return
    const uploads = uploadsOf(session)
    const name = hasName ? parsed.request.name ?? '' : ''
    const request = { ...parsed.request, keepName: name === '' }
    if (isFolder) {
      const title = name === '' ? namesTogether(items.map((item) => item.title)) : name
      uploads.add(together(items, title), { ...request, name: title, wrapWithDirectory: true })
    } else for (const item of items) uploads.add(item, { ...request, name: name === '' ? item.title : name })
    stage([])
    setDraft(emptyOptions)
    setError(undefined)
  }
  return (
    <Panel title="Files and folders">
      <Chooser
        onItems={(chosen) => {
          setItems([...items, ...chosen])
        }}
      />
      {items.length > 0 && (
        <form
          class="form"
          onSubmit={(event) => {
            void add(event)
          }}
        >
          <StagedList
            items={items}
            onRemove={(removed) => {
              setItems(items.filter((item) => item !== removed))
              setClash(undefined)
            }}
          />
          {items.length > 1 && (
            <Choice
              label="Add as"
              value={grouping}
              options={groupings}
              onChange={(next) => {
                setGrouping(next)
                setClash(undefined)
              }}
            />
          )}
          {clash !== undefined && <p class="upload-error" role="alert">{clash}</p>}
          <OptionsFields
            draft={draft}
            onChange={(next) => {
              setDraft(next)
              setError(undefined)
            }}
            error={error}
            hasName={hasName}
            namePlaceholder={isFolder ? 'Name for the folder' : 'Defaults to the file name'}
          />
          <div class="form-actions">
            <Button type="submit" tone="primary">
              Add {items.length === 1 ? items[0]?.title ?? '' : plural(items.length, 'item')}
            </Button>
            <Button
              onClick={() => {
                setItems([])
              }}
            >
              Clear
            </Button>
          </div>
        </form>
      )}
      <UploadList session={session} />
    </Panel>
  )
}

export function AddView ({ session }: { readonly session: Session }): JSX.Element {
  return (
    <div class="view">
      <ViewHead title="Add" note="Upload files, or pin content that is already on IPFS." />
      <div class="add-columns">
        <FilesForm session={session} />
        <PinForm session={session} />
      </div>
    </div>
  )
}
