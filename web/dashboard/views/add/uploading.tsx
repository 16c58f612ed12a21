/** An upload progress indicator that stays visible in other views. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Session } from '../../session/session.ts'
import { plural, toast, useChanges } from '../../ui/index.ts'
import type { Upload, Uploads } from '../../uploads/uploads.ts'
import { isActive, uploadsOf } from '../../uploads/uploads.ts'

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
  latest: readonly Upload[]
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
  return { text: latest.length === 1 ? `Added ${only.title}` : `Added ${plural(latest.length, 'item')}`, tone: 'note' }
}

/**
 * Shows the upload progress as a badge on the Add link. `isShown` is true if the upload list in the Add view is
 * visible.
 */
export function Uploading (
  { session, isShown }: { readonly session: Session, readonly isShown: boolean }
): JSX.Element | null {
  const { isBusy, latest } = useUploads(session)
  const [wasBusy, setWasBusy] = useState(isBusy)
  useEffect(() => {
    setWasBusy(isBusy)
    const end = wasBusy && !isBusy && !isShown ? endText(latest) : undefined
    if (end !== undefined) toast(end)
  }, [isBusy])
  if (!isBusy) return null
  const isPaused = latest.filter(isActive).some(({ state }) => state.kind === 'paused')
  return (
    <span class={isPaused ? 'nav-mark paused num' : 'nav-mark num'}>
      <span class="sr-only">, uploading: </span>
      {percentOf(latest)} %
    </span>
  )
}
