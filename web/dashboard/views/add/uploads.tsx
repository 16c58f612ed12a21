/** The list of uploads and their progress. */
import type { JSX } from 'preact'
import { keptExpiryReason } from '../../../../src/model/pin/kept-options.ts'
import { hrefOf } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import { Badge, Button, formatBytes, formatCount, Icon, MiddleText, Notice, plural, Progress } from '../../ui/index.ts'
import { withCode } from '../../ui/with-code.tsx'
import type { Upload, Uploads } from '../../uploads/uploads.ts'
import { isActive, uploadsOf } from '../../uploads/uploads.ts'
import { useUploads } from './uploading.tsx'

function Outcome ({ upload, uploads }: { readonly upload: Upload, readonly uploads: Uploads }): JSX.Element {
  const { id, title, state, totalBytes, sentBytes, addedEntries, entries, isFolder, publishedAs } = upload
  const sent = Math.min(sentBytes, totalBytes)
  switch (state.kind) {
    case 'waiting':
      return <Badge tone="idle">queued</Badge>
    case 'paused':
      return <Badge tone="busy" title="The upload resumes when the machine responds">waiting for the machine</Badge>
    case 'cancelled':
      return <Badge tone="idle">cancelled</Badge>
    case 'failed':
      return (
        <p class="upload-error" role="alert">
          <span>{withCode(state.error)}</span>{' '}
          {state.canRetry && <Button icon="recover" onClick={() => uploads.retry(id)}>Try again</Button>}
        </p>
      )
    case 'done':
      if (publishedAs !== undefined) {
        return <a class="upload-name" href={hrefOf('names', publishedAs)}>published to {publishedAs}</a>
      }
      return (
        <a href={hrefOf('pins', state.cid)}>
          {state.existing === undefined
            ? <MiddleText text={state.cid} />
            : `already stored${state.existing.name && ` as ${state.existing.name}`}`}
        </a>
      )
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
  const all = useUploads(session).all.filter((upload) =>
    name === undefined || (upload.publishedAs === name && (isActive(upload) || upload.state.kind === 'failed'))
  )
  if (all.length === 0) return null
  const ended = all.filter((upload) => !isActive(upload)).length
  const done = all.filter(({ state }) => state.kind === 'done').length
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
            <Icon name={upload.state.kind === 'done' ? 'check' : upload.isFolder ? 'folder' : 'file'} />
            <span class="upload-name">{upload.title}</span>
            <div class="upload-outcome">
              <Outcome upload={upload} uploads={uploads} />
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
