/** The RPC methods with which a server lists, watches and changes the pinset for a partial tab. */
import type { CID } from 'multiformats/cid'
import { Channel } from '../../base/async/bounded-queue.ts'
import { onAbort } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { AbortOptions } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import { FollowerModeError, InvalidValueError } from '../../base/errors.ts'
import { cidKey } from '../../model/pin/keys.ts'
import { spellings } from '../../model/pin/name-matching.ts'
import { decodePin, encodePin } from '../../model/pin/pin-proto.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isShared } from '../../model/pin/sharing.ts'
import type { PinChange, PinEvent, PinQuery, PinScope } from '../../network/rpc/methods.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { ifUnchanged } from '../../pinset/consensus/crdt/reconciliation.ts'
import type { PeerContext } from '../components.ts'
import type { ClusterEmitter } from '../events.ts'
import { refusal } from '../freshness/refusals.ts'
import type { StatusService } from '../status/status.ts'

/** The number of events that wait for a slow tab. On overflow, its watch fails, and it reads the state again. */
const maxWaiting = 10_000
/** The interval in ms at which a watch checks that this server is still current. */
const checkInterval = 30_000
const noBytes = new Uint8Array(0)
const encoder = new TextEncoder()

/** Returns whether a change applies to the present pin. Throws if it would restore a share mark. */
export async function conditionsHold (
  { expected: [expected], unlessExists, keepsMark }: PinChange,
  now: Pin | undefined,
  mayExpose: () => Promise<boolean>
): Promise<boolean> {
  if (unlessExists ? now !== undefined : expected && !ifUnchanged(decodePin(expected))(now)) return false
  if (!keepsMark) return true
  if (now === undefined || !isShared(now)) throw refusal('the file was unshared or removed in the meantime')
  if (await mayExpose()) return true
  throw refusal('the connected server may lack changes such as an unshare. Run "pinswarm status" there')
}

async function applyChange (
  { consensus: { log }, lookup, withdrawals, options }: PeerContext,
  change: PinChange,
  { signal }: AbortOptions
): Promise<readonly Uint8Array[]> {
  if (options.followerMode) throw new FollowerModeError()
  const { cid, unlessExists, keepsMark } = change
  const [pin, expected] = [
    change.pin[0] && decodePin(change.pin[0]),
    change.expected[0] && decodePin(change.expected[0])
  ]
  if (pin?.cid.equals(cid) === false) throw new InvalidValueError('pin', 'it has another CID than the change')
  await lookup.requireCurrent({ signal, target: { cid } })
  await log.settled(cid)
  const now = await log.pinset.get(cid, { signal })
  if (await conditionsHold(change, now, async () => await lookup.objectionToExposure({ signal }) === undefined)) {
    const conditions = { signal, unlessExists, unlessChanged: keepsMark ? now : expected }
    const write = async () => await (pin === undefined ? log.delete(cid, conditions) : log.put(pin, conditions))
    // A conditional removal is an expiry, which writes no withdrawal.
    await (pin === undefined && expected !== undefined ? write() : withdrawals.byUser(now, pin, write, { signal }))
    await log.settled(cid)
  }
  const after = await log.pinset.get(cid, { signal })
  return after === undefined ? [] : [encodePin(after)]
}

async function* watch (
  context: PeerContext,
  events: ClusterEmitter,
  { isAll, cids, names }: PinScope,
  { signal }: AbortOptions
): AsyncGenerator<PinEvent> {
  const { consensus: { log: { pinset } }, lookup } = context
  await lookup.requireCurrent({ signal })
  const queue = new Channel<{ readonly cid: CID, readonly pin?: Pin }>(maxWaiting)
  const push = (cid: CID, pin?: Pin): void => {
    if (queue.full) queue.end(new CodedError('the caller reads the events too slowly', { errorCode: 'conflict' }))
    else void queue.add(pin ? { cid, pin } : { cid })
  }
  const [wanted, wantedNames] = [new Set(cids.map(cidKey)), new Set(names.flatMap(spellings))]
  /** The keys of the pins that have one of the names. Until they have been read, every removal is passed on. */
  const named = new Set<string>()
  let isRead = false
  const follow = (cid: CID, pin?: Pin): void => {
    const key = cidKey(cid)
    const hadName = named.delete(key) || (!isRead && pin === undefined)
    if (pin !== undefined && wantedNames.has(pin.name)) named.add(key)
    if (isAll || hadName || named.has(key) || wanted.has(key)) push(cid, pin)
  }
  const added = ({ detail }: CustomEvent<Pin>): void => follow(detail.cid, detail)
  const removed = ({ detail }: CustomEvent<CID>): void => follow(detail)
  events.addEventListener('pin:added', added)
  events.addEventListener('pin:removed', removed)
  const unlisten = onAbort(signal, (reason) => queue.end(reason))
  const tasks = new TaskGroup(context)
  tasks.repeat('checking a watch', checkInterval, async (abort) => {
    await lookup.requireCurrent(abort).catch((error: unknown) => queue.end(error))
  })
  try {
    for (const name of names) for await (const { cid } of pinset.pins({ name, signal })) named.add(cidKey(cid))
    isRead = true
    yield { cid: undefined, pin: noBytes }
    for await (const { cid, pin } of queue) yield { cid, pin: pin ? encodePin(pin) : noBytes }
  } finally {
    unlisten()
    events.removeEventListener('pin:added', added)
    events.removeEventListener('pin:removed', removed)
    await tasks.stop()
  }
}

export function usedPinsetHandlers (context: PeerContext, events: ClusterEmitter, status: StatusService): RpcHandlers {
  const { consensus, lookup } = context
  /** An empty line begins and ends a listing, so that the caller notices a truncated one. */
  const listing = (
    list: (query: PinQuery, options: AbortOptions) => AsyncIterable<ReadonlyArray<Uint8Array | string>>
  ) =>
    async function* (queries: AsyncIterable<PinQuery>, { signal }: AbortOptions): AsyncGenerator<Uint8Array> {
      for await (const query of queries) {
        await lookup.requireCurrent({ signal })
        if (consensus.replay?.pinset.isHolding === true) throw refusal('this machine lacks changes of the pinset')
        yield noBytes
        for await (const lines of list(query, { signal })) {
          for (const line of lines) yield typeof line === 'string' ? encoder.encode(line) : line
        }
        return yield noBytes
      }
    }
  const selectionOf = ({ name: [name], namePrefix, metadata, after, limit }: PinQuery) => ({
    name,
    namePrefix: namePrefix === '' ? undefined : namePrefix,
    metadata: Object.keys(metadata).length === 0 ? undefined : metadata,
    after,
    limit: limit > 0 ? limit : undefined
  })
  return {
    'Pinset.Size': async () => consensus.progress().known,
    'Pinset.Change': async (change, call) => await applyChange(context, change, call),
    'Pinset.List': listing((query, options) =>
      consensus.log.pinset.lines({ ...selectionOf(query), search: query.search, types: query.mask, ...options })
    ),
    'Pinset.Statuses': listing((query, options) =>
      status.statusLines(query.mask, { ...selectionOf(query), ...options })
    ),
    'Pinset.Watch': async function* (scopes, call) {
      for await (const scope of scopes) return yield* watch(context, events, scope, call)
    }
  }
}
