/** The list of uploads and their progress. */
import type { JSX } from 'preact'
import { keptExpiryReason } from '../../../../src/model/pin/kept-options.ts'
import { capitalized, nameTitle } from '../../format.ts'
import { hrefOf } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import { waitingFilesOf } from '../../session/waiting-files.ts'
import {
  Badge,
  Button,
  formatBytes,
  formatCount,
  Icon,
  MiddleText,
  Notice,
  plural,
  Progress,
  useChanges
} from '../../ui/index.ts'
import { withCode } from '../../ui/with-code.tsx'
import type { Upload } from '../../uploads/uploads.ts'
import { isActive, isRepeated, uploadsOf } from '../../uploads/uploads.ts'
import { WaitingState } from '../waiting-files.tsx'
import { useUploads } from './uploading.tsx'

function Outcome ({ session, upload }: { readonly session: Session, readonly upload: Upload }): JSX.Element {
  const uploads = uploadsOf(session)
  const { id, title, state, totalBytes, sentBytes, addedEntries, entries, isFolder, publishedAs } = upload
  const sent = Math.min(sentBytes, totalBytes)
  switch (state.kind) {
    case 'waiting':
      return <Badge tone="idle">queued</Badge>
    case 'paused':
      return (
        <Badge tone="busy" title="The upload continues by itself while this page is open">
          waiting for the {session.mode === 'tab' || session.account ? 'server' : 'machine'}
        </Badge>
      )
    case 'cancelled':
      return <Badge tone="idle">cancelled</Badge>
    case 'failed':
      return (
        <p class="upload-error" role="alert">
          <span>{withCode(capitalized(state.error))}</span>{' '}
          {state.canRetry && <Button icon="recover" onClick={() => uploads.retry(id)}>Try again</Button>}
        </p>
      )
    case 'done': {
      if (publishedAs !== undefined) {
        const verb = isRepeated(upload) ? 'already in' : 'saved in'
        return <a class="upload-name" href={hrefOf('names', publishedAs)}>{verb} {nameTitle(session, publishedAs)}</a>
      }
      const waiting = waitingFilesOf(session).files.get(state.cid)
      if (waiting !== undefined) return <WaitingState file={waiting} />
      const name = state.existing?.name && ` as ${state.existing.name}`
      return (
        <a href={hrefOf('pins', state.cid)}>
          {state.existing === undefined ? <MiddleText text={state.cid} /> : `already stored${name}`}
        </a>
      )
    }
    case 'sending':
      return (
        <Progress
          label={`Upload of ${title}`}
          value={totalBytes === 0 ? undefined : sent < totalBytes ? sent / totalBytes : undefined}
          text={sent < totalBytes
            ? `${formatBytes(sent)} of ${formatBytes(totalBytes)}`
            : isFolder && publishedAs === undefined
            ? `${formatCount(addedEntries)} of ${formatCount(entries)} files added`
            : 'adding'}
        />
      )
  }
}

/** Maximum rows in a file list. Thousands of rows would slow down the page and its uploads. */
export const maxRows = 100

/**
 * Returns the uploads to show, newest first. If there are more than `maxRows`, active and failed uploads come first.
 */
function listed (all: readonly Upload[]): readonly Upload[] {
  const newest = all.toReversed()
  if (all.length <= maxRows) return newest
  const hasPriority = ({ state }: Upload): boolean =>
    state.kind === 'sending' || state.kind === 'paused' || state.kind === 'failed'
  return [...newest.filter(hasPriority), ...newest.filter((upload) => !hasPriority(upload))].slice(0, maxRows)
}

/** Lists the session's uploads. With `name`, lists only the unfinished and failed uploads to that name. */
export function UploadList (
  { session, name }: { readonly session: Session, readonly name?: string }
): JSX.Element | null {
  const uploads = uploadsOf(session)
  const { files: waiting } = useChanges(waitingFilesOf(session))
  const isStored = ({ state }: Upload): boolean => state.kind === 'done' && !waiting.has(state.cid)
  const all = useUploads(session).all.filter((upload) =>
    name === undefined || (upload.publishedAs === name && (isActive(upload) || upload.state.kind === 'failed'))
  )
  if (all.length === 0) return null
  const ended = all.filter((upload) => !isActive(upload)).length
  const done = all.filter(isStored).length
  const repeated = all.filter(({ state }) => state.kind === 'done' && state.existing !== undefined).length
  const kept = all.filter(({ state }) => state.kind === 'done' && state.existing?.keptExpiry === true).length
  const permanent = all.filter(({ state }) => state.kind === 'done' && state.existing?.endedExpiry === true).length
  return (
    <section class="uploads" aria-label="Uploads">
      {name === undefined && <p class="sr-only" role="status">{done} of {all.length} added</p>}
      <div class="uploads-head">
        {name === undefined ? <h3 class="num">{done} of {all.length} added</h3> : <h2>Uploads</h2>}
        {ended > 0 && (
          <Button
            tone="quiet"
            onClick={() => {
              uploads.clear()
            }}
          >
            Clear list
          </Button>
        )}
      </div>
      {repeated > 0 && <p class="muted">Content that was already stored keeps its name, and loses no copies.</p>}
      {kept > 0 && (
        <Notice tone="warning">
          The expiry was not applied to {plural(kept, 'file that is', 'files that are')}{' '}
          {keptExpiryReason}. To shorten a file's life, use <code>pinswarm pin set</code>.
        </Notice>
      )}
      {permanent > 0 && (
        <Notice>{plural(permanent, 'item was', 'items were')} set to expire, and will now be kept permanently.</Notice>
      )}
      <ul>
        {listed(all).map((upload) => (
          <li key={upload.id} class="upload">
            <Icon name={isStored(upload) ? 'check' : upload.isFolder ? 'folder' : 'file'} />
            <span class="upload-name">{upload.title}</span>
            <div class="upload-outcome">
              <Outcome session={session} upload={upload} />
            </div>
            {isActive(upload) && (
              <Button
                tone="quiet"
                icon="close"
                label={`Cancel ${upload.title}`}
                onClick={() => {
                  uploads.cancel(upload.id)
                }}
              />
            )}
          </li>
        ))}
      </ul>
      {all.length > maxRows && <p class="muted">And {formatCount(all.length - maxRows)} more.</p>}
    </section>
  )
}
