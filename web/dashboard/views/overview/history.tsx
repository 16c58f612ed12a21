/** Shows the peer's history, and its storage use per day. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { historyApi } from '../../../../src/api/definitions/history.ts'
import { type Machine, usedSpaceOf } from '../../../../src/api/overview/machines.ts'
import { moment } from '../../../../src/features/alerts/machines.ts'
import type { HistoryEntry, HistoryKind, StorageDay } from '../../../../src/features/alerts/types.ts'
import { problemText } from '../../problem.ts'
import { hrefOf } from '../../route.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import type { Loaded, Tone } from '../../ui/index.ts'
import { Badge, Button, formatBytes, formatTime, Panel, useInterval, useLoaded, valueOf } from '../../ui/index.ts'
import { withCode } from '../../ui/with-code.tsx'

function placeholderOf (loaded: Loaded<unknown>): string {
  if (loaded.kind === 'loading') return 'Loading…'
  if (loaded.kind === 'failed') return `Could not load this: ${problemText(loaded.error)}.`
  return loaded.value === undefined ? 'This machine keeps no history.' : 'Nothing has been recorded yet.'
}

const tones: Partial<Record<HistoryKind, Tone>> = {
  'alert:raised': 'bad',
  'alert:resolved': 'good',
  'notice:raised': 'busy'
}

function Line ({ entry: { kind, text, cid, time } }: { readonly entry: HistoryEntry }): JSX.Element {
  const shown = kind.startsWith('pins:') ? text : withCode(text)
  return (
    <li>
      <Badge tone={tones[kind] ?? 'idle'}>
        {cid === undefined || kind === 'pins:removed'
          ? <span>{shown}</span>
          : <a href={hrefOf('pins', cid)}>{shown}</a>}
      </Badge>
      <time class="num muted" dateTime={time} title={formatTime(Date.parse(time))}>{moment(Date.parse(time))}</time>
    </li>
  )
}

const [firstLines, moreLines] = [6, 50]

export function History ({ session }: { readonly session: Session }): JSX.Element {
  const [limit, setLimit] = useState(firstLines)
  const [loaded, reload] = useLoaded(
    session,
    'history',
    async (signal) =>
      await unlessNotFound(clientOf(historyApi, session.client.json, { signal }).history({ limit: limit + 1 }))
  )
  useInterval(reload, 5_000)
  const entries = valueOf(loaded) ?? []
  const showOlder = (): void => {
    setLimit(limit + moreLines)
    reload()
  }
  return (
    <Panel
      title="History"
      aside={entries.length > limit && <Button tone="quiet" onClick={showOlder}>Show older</Button>}
    >
      {entries.length === 0
        ? <p class="muted">{placeholderOf(loaded)}</p>
        : (
          <ol class="history" tabIndex={0} aria-label="History, newest first">
            {entries.slice(0, limit).map((entry) => <Line key={entry.id} entry={entry} />)}
          </ol>
        )}
    </Panel>
  )
}

const daysShown = 30
const dayLength = 86_400_000

const dayText = (time: number): string =>
  new Date(time).toLocaleDateString(undefined, { month: 'short', day: 'numeric', timeZone: 'UTC' })

function Chart (
  { days, latest, machines }: {
    readonly days: readonly StorageDay[],
    readonly latest: StorageDay,
    readonly machines: readonly Machine[]
  }
): JSX.Element {
  const isCluster = latest.cluster_used !== undefined
  const byTime = new Map(days.map((day) => [Date.parse(day.date), isCluster ? day.cluster_used : day.used]))
  const end = Date.parse(latest.date)
  // The peer records the highest total of each day, so the last bar would otherwise contradict the machines' cards.
  if (isCluster) byTime.set(end, usedSpaceOf(machines) ?? latest.cluster_used)
  const start = end - (daysShown - 1) * dayLength
  const bars = Array.from({ length: daysShown }, (_, index) => {
    const time = start + index * dayLength
    const bytes = byTime.get(time)
    return { bytes, text: `${dayText(time)}: ${bytes === undefined ? 'not measured' : formatBytes(bytes)}` }
  })
  const measured = bars.filter(({ bytes }) => bytes !== undefined)
  const highest = Math.max(1, ...bars.map(({ bytes = 0 }) => bytes))
  return (
    <figure class="chart">
      <figcaption>
        <strong class="num">{formatBytes(byTime.get(end) ?? 0)}</strong>{' '}
        <span class="muted">{isCluster ? 'on all machines, counting every copy' : 'on this machine'}</span>
      </figcaption>
      <div class="bars" role="img" aria-label={measured.map(({ text }) => text).join(', ')}>
        {bars.map(({ bytes = 0, text }) => (
          <span key={text} title={text}>
            <i style={{ height: `${100 * bytes / highest}%` }} />
          </span>
        ))}
      </div>
      <div class="chart-axis muted" aria-hidden="true">
        <span>{dayText(start)}</span>
        <span>{dayText(end)}</span>
      </div>
    </figure>
  )
}

export function StoragePerDay (
  { session, machines }: { readonly session: Session, readonly machines: readonly Machine[] }
): JSX.Element {
  const [loaded, reload] = useLoaded(
    session,
    'storage per day',
    async (signal) => await unlessNotFound(clientOf(historyApi, session.client.json, { signal }).storageHistory())
  )
  useInterval(reload, 60_000)
  const days = valueOf(loaded) ?? []
  const latest = days.at(-1)
  return (
    <Panel title="Storage per day">
      {latest === undefined
        ? <p class="muted">{placeholderOf(loaded)}</p>
        : <Chart days={days} latest={latest} machines={machines} />}
    </Panel>
  )
}
