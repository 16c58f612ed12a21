/** Components and hooks shared by the rewards pages. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { type EpochHeadJson, type LineJson, money, type OverviewJson } from '../../../../src/features/rewards/views.ts'
import { hrefOf } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import type { Column, Loaded } from '../../ui/index.ts'
import { Badge, Button, ErrorState, formatBytes, Loading, shorten, toastError, useLoaded } from '../../ui/index.ts'

export interface RewardsProps {
  readonly session: Session
  readonly overview: OverviewJson
  readonly reload: () => void
}

/** Polling interval in ms. Polling is needed because the rewards ledger emits no events. */
const interval = 10_000
const epochsInChart = 30

export const usePolled: typeof useLoaded = (session, key, call) => {
  const [loaded, reload] = useLoaded(session, key, call)
  useEffect(() => {
    const timer = setInterval(() => {
      if (document.visibilityState === 'visible') reload()
    }, interval)
    return () => clearInterval(timer)
  }, [])
  return [loaded, reload]
}

export const Pending = (
  { loaded, reload }: { readonly loaded: Loaded<unknown>, readonly reload: () => void }
): JSX.Element =>
  loaded.kind === 'failed'
    ? <ErrorState title="Could not load the rewards ledger" error={loaded.error} onRetry={reload} />
    : <Loading />

export function nameIn ({ owners }: OverviewJson): (peer: string) => string {
  const names = new Map(owners.filter(({ name }) => name !== '').map(({ peer, name }) => [peer, name]))
  return (peer) => names.get(peer) ?? shorten(peer, 0, 8)
}

export const Sentences = ({ all }: { readonly all: readonly string[] }): JSX.Element =>
  <ul class="sentences">{all.map((each) => <li key={each}>{each}</li>)}</ul>

/** A button that shows a spinner while its action runs and a toast if it fails. */
export function Action (
  { title, run, disabled }: { readonly title: string, readonly run: () => Promise<void>, readonly disabled?: boolean }
): JSX.Element {
  const [isBusy, setBusy] = useState(false)
  const onClick = (): void => {
    setBusy(true)
    void run().catch((error: unknown) => toastError(`“${title}” failed`, error)).finally(() => setBusy(false))
  }
  return <Button busy={isBusy} disabled={disabled} onClick={onClick}>{title}</Button>
}

const stateTones = { agreed: 'good', unsigned: 'busy', incomplete: 'busy', wrong: 'bad' } as const
export const StateBadge = ({ state }: EpochHeadJson): JSX.Element => <Badge tone={stateTones[state]}>{state}</Badge>

export const epochColumn: Column<EpochHeadJson> = {
  key: 'epoch',
  title: 'Epoch',
  cell: ({ epoch }) => <a href={hrefOf('rewards', 'epochs', String(epoch))}>Epoch {epoch}</a>
}

export const lineColumns: ReadonlyArray<Column<LineJson & { readonly unit: string }>> = [
  {
    key: 'held',
    title: 'Held',
    numeric: true,
    wideOnly: true,
    cell: (line) => formatBytes(line.heldBytes ?? line.bytes)
  },
  { key: 'paid', title: 'Paid for', numeric: true, wideOnly: true, cell: ({ paidBytes }) => formatBytes(paidBytes) },
  { key: 'passed', title: 'Passed', numeric: true, wideOnly: true, cell: ({ passed }) => passed },
  { key: 'missed', title: 'Missed', numeric: true, wideOnly: true, cell: ({ missed }) => missed },
  { key: 'late', title: 'Late', numeric: true, wideOnly: true, cell: ({ late }) => late },
  { key: 'absent', title: 'Absent', numeric: true, wideOnly: true, cell: ({ absent }) => absent },
  { key: 'amount', title: 'Earned', numeric: true, cell: ({ amountMicro, unit }) => money(amountMicro, unit) },
  { key: 'why', title: 'Reason', cell: ({ why }) => why }
]

/**
 * Charts the bytes held per epoch. `epochs` is sorted newest first. An epoch that was never closed appears as a gap.
 */
export function HeldChart (
  { epochs }: { readonly epochs: ReadonlyArray<EpochHeadJson & { readonly bytes: number }> }
): JSX.Element {
  const most = Math.max(...epochs.map(({ bytes }) => bytes))
  const first = epochs.at(-1)?.epoch ?? 0
  return (
    <figure class="held-chart">
      <svg viewBox={`0 0 ${epochsInChart} 1`} preserveAspectRatio="none" aria-hidden="true">
        {epochs.filter(({ bytes }) => bytes > 0).map(({ epoch, bytes }) => (
          <rect key={epoch} x={epoch - first} y={1 - bytes / most} width={0.8} height={bytes / most}>
            <title>Epoch {epoch}: {formatBytes(bytes)}</title>
          </rect>
        ))}
      </svg>
      <figcaption>
        Paid storage per epoch, starting at epoch {first}. Peak: {formatBytes(most)}.
      </figcaption>
    </figure>
  )
}
