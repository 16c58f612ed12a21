/** Shows a pasted, dropped or selected list of CIDs and the progress of pinning it. */
import type { JSX } from 'preact'
import type { PinList } from '../../../../src/api/pin-lists/pin-list.ts'
import type { PinRun, RunState } from '../../pin-run.ts'
import { pinRunOf } from '../../pin-run.ts'
import type { Session } from '../../session/session.ts'
import { Button, Checkbox, formatCount, Notice, plural, Progress, shorten, useChanges } from '../../ui/index.ts'

export interface NamedList {
  readonly title: string
  readonly list: PinList
  /** The names of the input's fields that contain CIDs. The user can choose which of these fields to pin. */
  readonly choices: readonly string[]
  /** Parses the list again, taking the CIDs from `fields`. */
  readonly choose: (fields: readonly string[]) => NamedList
}

/** Maximum number of rejected or failed lines to show. */
const maxRows = 50
const sampleRows = 3
const maxChoices = 8

/** Maximum list size in bytes. Parsing a list of this size blocks the page for a few seconds. */
const maxListBytes = 8 * 2 ** 20

/** Parses a list of CIDs. The parser is loaded lazily on first use. */
export async function readList (title: string, content: string | Blob): Promise<NamedList> {
  const [{ readPinList }, { decodeText }] = await Promise.all([
    import('../../../../src/api/pin-lists/pin-list.ts'),
    import('../../../../src/base/input/text.ts')
  ])
  if ((typeof content === 'string' ? content.length : content.size) > maxListBytes) {
    throw new Error(
      `${title} is larger than ${maxListBytes / 2 ** 20} MiB. For longer lists, use \`pinswarm pin add --from\``
    )
  }
  const text = typeof content === 'string' ? content : decodeText(new Uint8Array(await content.arrayBuffer()), title)
  const list = readPinList(text)
  const others = list.unexplained.flatMap(({ field }) => field ?? [])
  const choices = others.length === 0 ? [] : [...new Set([...list.fields, ...others])].slice(0, maxChoices)
  const choose = (fields: readonly string[]): NamedList => ({
    title,
    list: readPinList(text, { fields }),
    choices,
    choose
  })
  return { title, list, choices, choose }
}

function Rows ({ title, rows }: { readonly title: string, readonly rows: readonly string[] }): JSX.Element | null {
  if (rows.length === 0) return null
  return (
    <details class="more" open={rows.length <= 5}>
      <summary>{title}</summary>
      <ul class="list-rows">
        {rows.slice(0, maxRows).map((row, index) => <li key={index}>{row}</li>)}
        {rows.length > maxRows && <li>And {formatCount(rows.length - maxRows)} more</li>}
      </ul>
    </details>
  )
}

/** Summarizes a parsed list before it is pinned. */
export function ListSummary (
  { named: { title, list, choices, choose }, onChange }: {
    readonly named: NamedList,
    readonly onChange: (named: NamedList | undefined) => void
  }
): JSX.Element {
  const { pins, refused, refusedCount, unexplained, ignored, repeated, paths, leading, columns, fields } = list
  const facts = [
    ...columns.cid === undefined ? [] : [`CIDs from ${columns.cid}`],
    ...columns.name === undefined ? [] : [`names from ${columns.name}`],
    ...repeated === 0 ? [] : [plural(repeated, 'duplicate')],
    ...paths === 0 ? [] : [`${plural(paths, 'path')} reduced to the root CID`],
    ...leading === 0 ? [] : [`${plural(leading, 'leading line')} without a CID`],
    ...ignored.map(([reason, count]) => `${formatCount(count)} ignored (${reason})`)
  ]
  return (
    <section class="list-summary" aria-label="List">
      <div class="uploads-head">
        <h3 class="num">{title}: {plural(pins.length, 'CID')}</h3>
        <Button
          tone="quiet"
          icon="close"
          label="Remove the list"
          onClick={() => {
            onChange(undefined)
          }}
        />
      </div>
      {facts.length > 0 && <p class="muted">{facts.join(', ')}</p>}
      {pins.length > 0 && (
        <ul class="list-rows" aria-label="First CIDs">
          {pins.slice(0, sampleRows).map(({ cid, name }) => (
            <li key={cid}>
              <span class="mono">{shorten(cid)}</span> <bdi>{name}</bdi>
            </li>
          ))}
        </ul>
      )}
      {unexplained.length > 0 && (
        <Notice tone="warning">
          {plural(unexplained.length, 'CID')} in this list will not be pinned.
          {choices.length > 0 && ' Select the fields that hold the CIDs to pin.'}
        </Notice>
      )}
      {choices.map((field) => (
        <Checkbox
          key={field}
          label={`Pin ${field}`}
          checked={fields.includes(field)}
          onChange={(isChecked) => {
            onChange(choose(isChecked ? [...fields, field] : fields.filter((other) => other !== field)))
          }}
        />
      ))}
      <Rows
        title={`${plural(refusedCount, 'line')} rejected`}
        rows={refused.map(({ number, reason, text }) => `line ${number}: ${reason}${text === '' ? '' : ` (${text})`}`)}
      />
      <Rows
        title={`${plural(unexplained.length, 'CID')} skipped`}
        rows={unexplained.map(({ number, reason, text }) => `line ${number}, ${reason}: ${text}`)}
      />
    </section>
  )
}

export const usePinRun = (session: Session): PinRun => useChanges(pinRunOf(session))

const timeLeft = ({ total, recent, elapsed }: RunState): string => {
  const seconds = (total - recent) / Math.max(recent, 1) * elapsed / 1000
  return seconds < 90 ? `${Math.ceil(seconds)} s left` : `${Math.round(seconds / 60)} min left`
}

/** Shows the progress of the latest bulk pin. */
export function RunProgress ({ session }: { readonly session: Session }): JSX.Element | null {
  const run = usePinRun(session)
  const { state } = run
  if (state === undefined) return null
  const { kind, total, pinned, before, failed, recent, elapsed, reason } = state
  const counted = `${formatCount(pinned)} pinned${before === 0 ? '' : `, ${formatCount(before)} already pinned`}`
  return (
    <section class="uploads" aria-label="Pinning a list">
      <div class="uploads-head">
        <h3 class="num">{kind === 'running' ? `Pinning ${plural(total, 'CID')}` : counted}</h3>
        {kind === 'running'
          ? (
            <Button
              onClick={() => {
                run.stop()
              }}
            >
              Stop
            </Button>
          )
          : (
            <Button
              tone="quiet"
              onClick={() => {
                run.clear()
              }}
            >
              Clear
            </Button>
          )}
      </div>
      {kind === 'running' && (
        <Progress
          label="Pinned"
          value={recent / total}
          text={`${formatCount(recent)} of ${formatCount(total)}, ${
            formatCount(Math.round(recent / Math.max(elapsed, 1) * 1000))
          }/s, ${timeLeft(state)}`}
        />
      )}
      {kind === 'stopped' && (
        <Notice tone={reason === undefined ? 'note' : 'warning'}>
          {reason === undefined ? '' : `${reason}. `}
          {plural(total - recent, 'CID')} remaining.{' '}
          <Button
            onClick={() => {
              void run.resume()
            }}
          >
            Resume
          </Button>
        </Notice>
      )}
      <Rows
        title={`${plural(failed.length, 'CID')} failed`}
        rows={failed.map((pin) => `${shorten(pin.cid)}: ${pin.reason}`)}
      />
    </section>
  )
}
