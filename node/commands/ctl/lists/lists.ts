/**
 * Handles the lists of CIDs that `pin add`, `pin rm` and `pin import` process. Running an interrupted command again
 * resumes its work.
 */
import { createReadStream } from 'node:fs'
import { addAbortSignal } from 'node:stream'
import { absent, outcomes } from '../../../../src/api/client/many.ts'
import type { PinList } from '../../../../src/api/pin-lists/pin-list.ts'
import { raceSignal } from '../../../../src/base/async/signals.ts'
import { errorText } from '../../../../src/base/component.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import type { Json } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import type { PinRequest } from '../../../../src/model/pin/pin.ts'
import { isYes, nextLine } from '../../prompt.ts'
import type { CommandContext, Flags } from '../command.ts'
import { dashed, repeated, text, toggle, UsageError } from '../command.ts'
import { PartlyFailedError } from '../many.ts'
import { countBar, isInteractive } from '../progress/progress.ts'

export const listFlags = {
  from: text('file', "read the CIDs from a text file, a table or a pinning service's export; - means stdin"),
  field: repeated('name', 'with --from: take the CIDs from this column (title or number) or JSON field'),
  dryRun: toggle(
    'with --from: show the result without changing anything; the exit code is the same as without this flag'
  )
} as const

/** Maximum size of a list in bytes, enough for about two million CIDs. */
const maxBytes = 128 * 2 ** 20
const sampleRows = 5

type Terminal = Pick<CommandContext<Flags>, 'err' | 'signal'>

/** Reads a file or standard input, and stops as soon as it exceeds `maxBytes`. */
async function readBytes (file: string, name: string, signal: AbortSignal): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let length = 0
  try {
    const stream = file === '-' ? process.stdin : createReadStream(file, { highWaterMark: 2 ** 20 })
    for await (const chunk of addAbortSignal(signal, stream) as AsyncIterable<Uint8Array>) {
      length += chunk.length
      if (length > maxBytes) throw new Error(`${name} exceeds the limit of ${maxBytes / 2 ** 20} MiB. Split the list`)
      chunks.push(chunk)
    }
  } catch (cause) {
    signal.throwIfAborted()
    throw new UsageError(errorText(cause), { cause })
  }
  return Buffer.concat(chunks)
}

/** Takes pairs of a count and a phrase, and returns the phrases whose count is not zero. */
const counted = (...parts: ReadonlyArray<readonly [count: number, phrase: string]>): string[] =>
  parts.filter(([count]) => count > 0).map(([, phrase]) => phrase)

/** Summarizes the rejected lines and unrecognized CIDs for the final error. Empty if the whole list was parsed. */
export const problemsOf = ({ refusedCount, unexplained }: PinList): readonly string[] =>
  counted(
    [refusedCount, `${formatCount(refusedCount)} rejected`],
    [unexplained.length, `${plural(unexplained.length, 'CID')} skipped`]
  )

function report (list: PinList, name: string, isRemoval: boolean, err: Terminal['err']): void {
  const { columns, pins, refused, refusedCount, unexplained, ignored, repeated, paths, leading } = list
  for (const { number, text: row, reason } of refused) {
    err(`line ${number}: ${printable(`${reason}${row === '' ? '' : `: ${row}`}`)}\n`)
  }
  for (const { number, text: cid, reason } of unexplained) {
    err(`line ${number}: CID skipped (${printable(reason)}): ${cid}\n`)
  }
  const taken = [
    plural(pins.length, 'CID'),
    ...columns.cid === undefined ? [] : [`from ${columns.cid}`],
    ...columns.name === undefined ? [] : [`with names from ${columns.name}`]
  ].join(' ')
  const facts = counted(
    [repeated, plural(repeated, 'duplicate')],
    [paths, `${plural(paths, 'path')} reduced to the root CID`],
    [leading, `${plural(leading, 'leading line')} without a CID`],
    ...ignored.map(([reason, count]) => [count, `${formatCount(count)} ignored (${reason})`] as const),
    [refusedCount, `${plural(refusedCount, 'line')} rejected`],
    [unexplained.length, `${plural(unexplained.length, 'CID')} skipped`]
  )
  err(`${printable(`${name}: ${[taken, ...facts].join(', ')}`)}\n`)
  const others = unexplained.flatMap(({ field }) => field ?? [])
  if (others.length === 0) return
  const choices = [...new Set([...list.fields, ...others])].slice(0, 8)
    .map((field) => `--field '${field.replace(/^column (\d+) .*/s, 'column $1').replaceAll("'", `'\\''`)}'`)
  err(`choose ${isRemoval ? 'one field' : 'one or more fields'}: ${printable(choices.join(' '))}\n`)
}

/** Reads the `--from` list and prints a summary of its CIDs. Throws UsageError if it has no usable CID. */
export async function readList (
  purpose: 'add' | 'remove',
  { flags: { from, field: fields, dryRun }, err, signal }: CommandContext<typeof listFlags>
): Promise<PinList> {
  const [{ decodeText }, { readPinList }] = await Promise.all([
    import('../../../../src/base/input/text.ts'),
    import('../../../../src/api/pin-lists/pin-list.ts')
  ])
  const name = from === '-' ? 'standard input' : from
  const list = readPinList(decodeText(await readBytes(from, name, signal), name), { fields, purpose })
  const [unknown] = list.unknownFields
  if (unknown !== undefined) {
    throw new UsageError(
      `${name} has no CIDs in field ${
        JSON.stringify(unknown)
      }. Run the command without --field to see the available fields`
    )
  }
  report(list, name, purpose === 'remove', err)
  if (list.pins.length === 0) {
    const syntax = list.syntaxError
    const none = list.unexplained.length + list.ignored.length === 0 ? 'no CID found in' : 'no usable CID found in'
    throw new UsageError(syntax === undefined ? `${none} ${name}` : `${name} is ${syntax}`)
  }
  if (dryRun) {
    const rows = list.pins.slice(0, sampleRows).map((pin) => printable(`${pin.cid} | ${pin.name}`).trimEnd())
    const more = list.pins.length - rows.length
    err([...rows, ...counted([more, `and ${formatCount(more)} more`])].map((row) => `  ${row}\n`).join(''))
  }
  return list
}

/**
 * Throws PartlyFailedError if `problems` is not empty. The error message is "not everything" followed by `done`, such
 * as `would be pinned`.
 */
export function failOn (problems: readonly string[], done: string): void {
  if (problems.length > 0) throw new PartlyFailedError(`not everything ${done}: ${problems.join(', ')}`)
}

/**
 * Throws UsageError if `--from` is combined with incompatible arguments or flags. Also throws if `--dry-run` or
 * `--field` is given without `--from`, because ignoring `--dry-run` would change pins against the user's intent.
 */
export function checkListFlags ({ args, flags }: Pick<CommandContext<Flags>, 'args' | 'flags'>): void {
  if (flags['from'] === '') {
    if (flags['dryRun'] === true) throw new UsageError('--dry-run requires --from')
    if (String(flags['field']) !== '') throw new UsageError('--field requires --from')
    return
  }
  const given = ['wait', 'noStatus'].find((key) => flags[key] === true)
  if (given !== undefined) throw new UsageError(`--${dashed(given)} cannot be used with --from`)
  if (args.length > 0) {
    throw new UsageError('CID arguments cannot be used with --from. Add the CIDs to the --from file instead')
  }
}

/** Returns true if there is a terminal on which to ask for confirmation. */
export const hasTerminal = (): boolean => process.stdin.isTTY && process.stderr.isTTY

/** Throws UsageError if there is no terminal. */
export function requireTerminal (): void {
  if (!hasTerminal()) throw new UsageError('confirmation required, but there is no terminal. Use --yes')
}

/** Prompts for confirmation. Throws UsageError if there is no terminal. */
export async function askToConfirm (question: string, { err, signal }: Terminal): Promise<boolean> {
  requireTerminal()
  err(`${question} [y/N] `)
  return isYes(await raceSignal(nextLine(process), signal) ?? '')
}

export interface WantedPin {
  readonly cid: string
  readonly request: PinRequest
}

/** Pins the CIDs that are not in the pinset yet. Existing pins are not changed. */
export async function pinMissing (
  pins: readonly WantedPin[],
  problems: readonly string[],
  context: Pick<CommandContext<Flags>, 'client' | 'out' | 'err' | 'signal'>
): Promise<void> {
  const { client, signal } = context
  await processItems({
    items: pins,
    problems,
    titleOf: ({ cid }) => cid,
    words: ['pinned', 'already pinned'],
    change: async ({ cid, request }) =>
      await client.allocation(cid, { signal }).catch(absent) === undefined
        ? await client.pin(cid, request, { signal })
        : undefined
  }, context)
}

/** Processes one item. Returns the result to print in JSON mode, or undefined if there was nothing to do. */
export type Change<I> = (item: I) => Promise<Json | undefined>

export interface Work<I> {
  readonly items: readonly I[]
  readonly change: Change<I>
  /** Returns the label of an item for error messages. */
  readonly titleOf: (item: I) => string
  /** Summary labels for changed and unchanged items, such as `pinned` and `already pinned`. */
  readonly words: readonly [done: string, before: string]
  /** Problems found while the items were read. */
  readonly problems: readonly string[]
}

/** Processes all items and prints the totals. Throws PartlyFailedError if an item failed or was rejected. */
export async function processItems<I> (
  { items, change, titleOf, words: [done, before], problems }: Work<I>,
  { out, err, signal }: Pick<CommandContext<Flags>, 'out' | 'err' | 'signal'>
): Promise<void> {
  const bar = isInteractive() ? countBar(items.length, err) : undefined
  const count = { done: 0, before: 0, failed: 0 }
  const sum = (): string =>
    `${formatCount(count.done)} ${done}${count.before === 0 ? '' : `, ${formatCount(count.before)} ${before}`}`
  try {
    for await (const outcome of outcomes(items, change, signal)) {
      if ('error' in outcome) {
        count.failed++
        bar?.clear()
        err(`${printable(`${titleOf(outcome.item)}: ${errorText(outcome.error)}`)}\n`)
      } else if (outcome.value === undefined) count.before++
      else {
        count.done++
        if (out.encoding === 'json') await out.value(outcome.value, String)
      }
      bar?.update(count.done + count.before + count.failed)
    }
  } catch (error) {
    bar?.clear()
    err(`${sum()}, out of ${formatCount(items.length)}. Run the same command again to resume.\n`)
    throw error
  }
  bar?.clear()
  if (out.encoding === 'text') await out.text(`${sum()}\n`)
  failOn([...counted([count.failed, `${formatCount(count.failed)} failed`]), ...problems], `was ${done}`)
}
