/** An upload progress indicator that stays visible in other views. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Session } from '../../session/session.ts'
import { waitingFilesOf } from '../../session/waiting-files.ts'
import { plural, toast, useChanges } from '../../ui/index.ts'
import { dismissToast } from '../../ui/toast.tsx'
import type { Upload, Uploads } from '../../uploads/uploads.ts'
import { isActive, isRepeated, uploadsOf } from '../../uploads/uploads.ts'
import { useStaged } from './drop.tsx'

/** Returns the session's uploads and re-renders when they change. */
export const useUploads = (session: Session): Uploads => useChanges(uploadsOf(session))

/** Returns the overall upload progress in percent, capped at 99. */
export function percentOf (latest: readonly Upload[]): number {
  // An empty file counts as one byte, so that it still advances the progress.
  const [total, sent] = latest.reduce(([all, sum], { totalBytes, sentBytes, state }) => {
    const bytes = Math.max(1, totalBytes)
    return [all + bytes, sum + (state.kind === 'done' || state.kind === 'failed' ? bytes : Math.min(sentBytes, bytes))]
  }, [0, 0])
  return total === 0 ? 0 : Math.min(99, Math.floor(100 * sent / total))
}

/** Returns the toast message that summarizes how the most recent uploads ended. */
export function endText (
  latest: readonly Upload[],
  waiting: Pick<ReadonlySet<string>, 'has'> = new Set()
): { readonly text: string, readonly tone: 'note' | 'error' } | undefined {
  const failed = latest.filter(({ state }) => state.kind === 'failed')
  const [only] = latest
  if (only === undefined) return undefined
  if (failed.length > 0) {
    return {
      text: latest.length === 1
        ? `Could not add ${only.title}. See the Add page for details.`
        : `${failed.length} of ${latest.length} uploads failed. See the Add page for details.`,
      tone: 'error'
    }
  }
  const [title, verb] = latest.length === 1 ? [only.title, 'was'] : [plural(latest.length, 'item'), 'were']
  if (latest.some(({ state }) => state.kind === 'done' && waiting.has(state.cid))) {
    return { text: `${title} ${verb} saved in this browser, and not on a server yet`, tone: 'note' }
  }
  if (latest.every(isRepeated)) return { text: `Nothing was added: ${title} ${verb} already stored`, tone: 'note' }
  const skipped = latest.reduce((sum, { state }) => sum + (state.kind === 'done' ? state.skipped ?? 0 : 0), 0)
  const note = skipped === 0 ? '' : `, except for ${plural(skipped, 'file')} that the folder already had`
  return { text: `Added ${title}${note}`, tone: 'note' }
}

/**
 * Shows the upload progress as a badge on the Add link. `isShown` is true if the upload list in the Add view is
 * visible.
 */
export function Uploading (
  { session, isShown }: { readonly session: Session, readonly isShown: boolean }
): JSX.Element | null {
  const { isBusy, latest } = useUploads(session)
  const [staged] = useStaged()
  const [wasBusy, setWasBusy] = useState(isBusy)
  useEffect(() => {
    setWasBusy(isBusy)
    if (isBusy) dismissToast('uploads')
    const end = wasBusy && !isBusy && !isShown ? endText(latest, waitingFilesOf(session).files) : undefined
    if (end !== undefined) toast({ ...end, subject: 'uploads' })
  }, [isBusy])
  if (!isBusy) {
    return staged.length === 0 ? null : (
      <span class="nav-mark paused num">
        <span class="sr-only">, not uploaded yet: </span>
        {staged.length}
      </span>
    )
  }
  const isPaused = latest.filter(isActive).some(({ state }) => state.kind === 'paused')
  return (
    <span class={isPaused ? 'nav-mark paused num' : 'nav-mark num'}>
      <span class="sr-only">, uploading: </span>
      {percentOf(latest)} %
    </span>
  )
}
