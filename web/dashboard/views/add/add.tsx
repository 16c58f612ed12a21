/** The Add view: uploads files and folders, or pins existing content by CID. */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { parseName } from '../../../../src/content/versions/syntax.ts'
import { namesTogether } from '../../../../src/model/pin/name-matching.ts'
import { fullName } from '../../session/account.ts'
import type { Session } from '../../session/session.ts'
import {
  Button,
  Checkbox,
  Choice,
  Failure,
  formatBytes,
  formatCount,
  Icon,
  Panel,
  plural,
  ViewHead
} from '../../ui/index.ts'
import { clashIn } from '../../uploads/name-clashes.ts'
import type { UploadItem } from '../../uploads/uploads.ts'
import { uploadsOf } from '../../uploads/uploads.ts'
import { publishUpload } from '../name-uploads.ts'
import type { OptionsError } from '../pin-options.tsx'
import { emptyOptions, OptionsFields, requestFrom } from '../pin-options.tsx'
import { stage, useStaged } from './drop.tsx'
import { together, unwrapped } from './items.ts'
import { PickButton } from './pick-button.tsx'
import { PinForm } from './pin.tsx'
import { NameReadersNote, ReadersNote } from './readers-note.tsx'
import { maxRows, UploadList } from './uploads.tsx'
import '../../styles/add.css'

type Grouping = 'each' | 'together'
const groupings: ReadonlyArray<readonly [Grouping, string]> = [['each', 'Separate files'], ['together', 'One folder']]

function Chooser ({ onItems }: { readonly onItems: (items: readonly UploadItem[]) => void }): JSX.Element {
  return (
    <div class="chooser">
      <Icon name="upload" size={24} />
      <p>Drop files or folders here, or anywhere on the page</p>
      <div class="form-actions">
        <PickButton kind="files" onItems={onItems}>Choose files</PickButton>
        <PickButton kind="folder" onItems={onItems}>Choose a folder</PickButton>
      </div>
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
  const [keepsVersions, setKeepsVersions] = useState(false)
  const [failure, setFailure] = useState<unknown>()
  const isFolder = items.length > 1 && grouping === 'together'
  // Offers the name field only if the upload creates a single pin, because several pins with one name would be
  // indistinguishable.
  const hasName = items.length === 1 || isFolder
  // All content of a customer is published under names.
  const isCustomer = session.account !== undefined
  const isPublished = isCustomer || (hasName && keepsVersions)
  const publishedName = fullName(session, draft.name.trim() || namesTogether(items.map((item) => item.title)))
  const actions = useRef<HTMLDivElement>(null)
  useEffect(() => void actions.current?.scrollIntoView({ block: 'nearest' }), [items.length])
  const clear = (): void => {
    stage([])
    setKeepsVersions(false)
    setDraft(emptyOptions)
    setError(undefined)
    setClash(undefined)
    setFailure(undefined)
  }
  const add = async (event: Event): Promise<void> => {
    event.preventDefault()
    const parsed = requestFrom(isPublished ? { ...draft, expires: '', metadata: '' } : draft)
    if ('error' in parsed) return setError(parsed.error)
    // Ignores read errors here, because the upload itself reports an unreadable file.
    const found = isFolder ? await clashIn(items.flatMap(({ entries }) => entries)).catch(() => undefined) : undefined
    setClash(found)
    if (found !== undefined) return
    const uploads = uploadsOf(session)
    const name = hasName ? parsed.request.name ?? '' : ''
    const { request } = parsed
    const title = name === '' ? namesTogether(items.map((item) => item.title)) : name
    if (isPublished) {
      const { replicationFactorMin, replicationFactorMax } = request
      for (const [at, item] of (isFolder ? [together(items, title)] : items.map(unwrapped)).entries()) {
        const target = parseName(fullName(session, name || item.title))
        const isQueued = await publishUpload(session, target, item, { replicationFactorMin, replicationFactorMax })
        if (!isQueued) return stage(items.slice(at))
      }
    } else if (isFolder) {
      uploads.add(together(items, title), { ...request, name: title, wrapWithDirectory: true })
    } else for (const item of items) uploads.add(item, { ...request, name: name === '' ? item.title : name })
    clear()
  }
  return (
    <Panel title="Files and folders">
      <Chooser
        onItems={(chosen) => {
          setItems([...items, ...chosen])
        }}
      />
      {isPublished && hasName
        ? <NameReadersNote session={session} name={publishedName} />
        : <ReadersNote session={session} />}
      {items.length > 0 && (
        <form
          class="form"
          onSubmit={(event) => {
            setFailure(undefined)
            add(event).catch(setFailure)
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
          {hasName && !isCustomer && (
            <Checkbox
              label="Publish under a name"
              checked={keepsVersions}
              onChange={setKeepsVersions}
              hint="You can change the content later, and earlier versions are kept. A new name is not public, but every member can read it."
            />
          )}
          <OptionsFields
            draft={draft}
            onChange={(next) => {
              setDraft(next)
              setError(undefined)
            }}
            error={error}
            session={session}
            hasMore={!isPublished}
            hasName={hasName}
            namePlaceholder={isFolder ? 'Name for the folder' : 'Defaults to the file name'}
          />
          {failure !== undefined && <Failure what="Could not add" error={failure} />}
          <div class="form-actions staged-actions" ref={actions}>
            <Button type="submit" tone="primary">
              {isPublished && !isCustomer ? 'Publish' : 'Add'}{' '}
              {items.length === 1 ? items[0]?.title ?? '' : plural(items.length, 'item')}
            </Button>
            <Button onClick={clear}>Clear</Button>
            <span class="muted">Not uploaded yet</span>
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
      <ViewHead
        title="Add"
        note={session.account ? undefined : 'Upload files, or pin content that is already on IPFS.'}
      />
      <div class="add-columns">
        <FilesForm session={session} />
        {session.account === undefined && <PinForm session={session} />}
      </div>
    </div>
  )
}
