/**
 * A pinset without the share marks that a withdrawal has voided. Every component of a server reads this one, so none of
 * them can serve, announce or report such a pin as public.
 */
import { CID } from 'multiformats/cid'
import { Mutex } from '../../base/async/mutex.ts'
import { toArray } from '../../base/async/to-array.ts'
import { replacing } from '../../base/collections/override-methods.ts'
import type { AbortOptions } from '../../base/component.ts'
import { finderOf } from '../../base/encoding/byte-search.ts'
import { encodePinLine, parseLines, pinFromJson } from '../../model/pin/pin-json.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { type Described, shareKey, unshared } from '../../model/pin/sharing.ts'
import { belongsToName } from '../../model/pin/versions.ts'
import { targetsOf } from '../../model/pin/withdrawal.ts'
import type { ChangeOptions, Consensus, PinLog, PinsetHooks } from '../../pinset/consensus/consensus.ts'
import { ifUnchanged } from '../../pinset/consensus/crdt/reconciliation.ts'
import { forwardedMembers } from '../../pinset/consensus/forwarded-log.ts'
import type { PinsetReader, PinsFilter } from '../../pinset/reader/pinset.ts'
import type { WithdrawalSet } from './withdrawal-set.ts'

type Records = Pick<WithdrawalSet, 'version' | 'voids'>

const findMark = finderOf(new TextEncoder().encode(`"${shareKey}"`))

/** Returns a pin as readers see it. */
const shownPin = <T extends Described & { readonly name: string }>(records: Records, pin: T): T =>
  records.voids(pin) ? { ...pin, metadata: unshared(pin.metadata ?? {}) } : pin

/** A later release may have targets that are neither names nor CIDs. */
function pinAt (pinset: PinsetReader, target: string, abort: AbortOptions): Promise<Pin | undefined> | undefined {
  try {
    return pinset.get(CID.parse(target), abort)
  } catch {
    return undefined
  }
}

/** Returns the versions of a name, or the pin of a CID. Any other target has no pins. */
export const pinsOfTarget = async (
  pinset: PinsetReader,
  target: string,
  abort: AbortOptions
): Promise<readonly Pin[]> =>
  belongsToName({ name: target })
    ? await toArray(pinset.pins({ ...abort, name: target }))
    : [await pinAt(pinset, target, abort) ?? []].flat()

/** Returns the pins of a target that have the share mark. */
export async function markedPins (pinset: PinsetReader, target: string, abort: AbortOptions): Promise<readonly Pin[]> {
  return (await pinsOfTarget(pinset, target, abort)).filter(({ metadata }) => shareKey in metadata)
}

export function withdrawnPinset (base: PinsetReader, records: Records): PinsetReader {
  function shownLine (line: Uint8Array): Uint8Array {
    const [json] = records.version === 0 || findMark(line) < 0 ? [] : parseLines([line])
    if (json === undefined || !records.voids(json)) return line
    return encodePinLine(shownPin(records, pinFromJson(json)), { fromState: true })
  }

  /** A pin that is selected by its mark is left out with it. */
  async function* shown<T> (chunks: AsyncIterable<readonly T[]>, { metadata = {} }: PinsFilter, show: (item: T) => T) {
    for await (const chunk of chunks) {
      if (records.version === 0) yield chunk
      else yield shareKey in metadata ? chunk.filter((item) => show(item) === item) : chunk.map(show)
    }
  }

  return replacing(base, {
    get: async (cid, options) => {
      const pin = await base.get(cid, options)
      return pin && shownPin(records, pin)
    },
    line: async (cid, options) => {
      const line = await base.line(cid, options)
      return line && shownLine(line)
    },
    async *pins (filter = {}) {
      for await (const pin of base.pins(filter)) {
        if (filter.metadata?.[shareKey] === undefined || !records.voids(pin)) yield shownPin(records, pin)
      }
    },
    lines: (filter = {}) => shown(base.lines(filter), filter, shownLine),
    listed: (filter = {}) => shown(base.listed(filter), filter, (pin) => shownPin(records, pin))
  })
}

export interface WithdrawnConsensus {
  /** The condition of one of its changes may be a pin as readers see it. */
  readonly consensus: Consensus
  /** The log whose pinset still has the voided marks. */
  readonly stored: PinLog
  /** The targets that have received a voided mark. The component that removes those marks empties this set. */
  readonly voided: Set<string>
  /** Passes the marked pins of a target to the hooks again, as readers see them now. */
  readonly report: (target: string, abort: AbortOptions) => Promise<void>
}

/** Creates a consensus whose pinset and hooks omit the voided marks. */
export function withdrawnConsensus (
  records: Records,
  hooks: PinsetHooks,
  create: (hooks: PinsetHooks) => Consensus
): WithdrawnConsensus {
  const voided = new Set<string>()
  const reporting = new Mutex()
  /** The CIDs that have changed during the running report, whose read is therefore outdated. */
  let changed: Set<string> | undefined
  function pinned (pin: Pin): void {
    changed?.add(pin.cid.toString())
    if (records.voids(pin)) { for (const target of targetsOf(pin)) voided.add(target) }
    hooks.pinned(shownPin(records, pin))
  }
  function unpinned (cid: CID, removed?: Pin): void {
    changed?.add(cid.toString())
    hooks.unpinned(cid, removed && shownPin(records, removed))
  }
  const report: WithdrawnConsensus['report'] = async (target, abort) =>
    await reporting.run(async () => {
      const outdated = changed = new Set()
      const pins = await markedPins(log.pinset, target, abort).finally(() => changed = undefined)
      for (const pin of pins) if (!outdated.has(pin.cid.toString())) pinned(pin)
    })
  const consensus = create({ pinned, unpinned })
  const { log } = consensus
  async function stored (options: ChangeOptions, shown: Pin): Promise<ChangeOptions> {
    const pin = await log.pinset.get(shown.cid, { signal: options.signal })
    const isShown = pin !== undefined && records.voids(pin) && ifUnchanged(shown)(shownPin(records, pin))
    return isShown ? { ...options, unlessChanged: pin } : options
  }
  const expectedOf = (options?: ChangeOptions): Pin | undefined =>
    records.version > 0 ? options?.unlessChanged : undefined
  const shown = replacing(consensus, {
    log: {
      ...forwardedMembers(log),
      pinset: withdrawnPinset(log.pinset, records),
      put: async (pin, options) => {
        const expected = expectedOf(options)
        await log.put(pin, options && expected ? await stored(options, expected) : options)
      },
      delete: async (cid, options) => {
        const expected = expectedOf(options)
        await log.delete(cid, options && expected ? await stored(options, expected) : options)
      }
    }
  })
  return { consensus: shown, stored: log, voided, report }
}
