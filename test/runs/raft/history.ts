/**
 * Records a history of clients that pin, unpin and read a few CIDs on all members of a cluster while faults are
 * injected.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { testCid } from '../../contract/values.ts'
import { seededRandom } from '../../doubles/random.ts'
import { isLinearizable, type Operation } from './linearizability.ts'
import { faults, type RaftProcess, type RaftProcesses } from './processes.ts'

const clients = 12
/**
 * The clients use `busyCids` CIDs at a time, and switch to new CIDs every `rotation` operations. The history of each
 * CID is checked separately.
 */
const [busyCids, rotation] = [4, 400]
/** Client request timeout in ms. */
const requestTimeout = 2500

export interface HistoryOptions {
  readonly operations: number
  /** Minimum number of faults to inject. */
  readonly faults: number
  readonly seed: number
  /**
   * Whether reads are confirmed with the leader. If false, reads are local, and the check is expected to find stale
   * reads.
   */
  readonly isConfirmed: boolean
  readonly log: (line: string) => void
}

export interface Verdict {
  readonly answered: number
  readonly reads: number
  readonly open: number
  readonly faults: number
  /** The operation histories that are not linearizable, one per CID. */
  readonly wrong: ReadonlyArray<readonly Operation[]>
}

type Seen = Pick<Operation, 'kind' | 'value'>

/**
 * Performs one operation on a CID: pins it with the name `value`, unpins it if `value` is empty, or reads it if `value`
 * is undefined. Throws if the outcome is unknown.
 */
async function perform (
  { base }: RaftProcess,
  cid: string,
  value: string | undefined,
  isConfirmed: boolean
): Promise<Seen> {
  const signal = AbortSignal.timeout(requestTimeout)
  const request = async (method: string, path: string): Promise<string | undefined> => {
    const response = await fetch(base + path, { method, signal })
    const text = await response.text()
    if (!response.ok && response.status !== 404) throw new Error(text)
    return response.ok ? text : undefined
  }
  if (value !== undefined) {
    const body = await request(value === '' ? 'DELETE' : 'POST', `/pins/${cid}?name=${value}`)
    // If an unpin finds no pin, record it as a read that returned the empty value (not pinned).
    return { kind: body === undefined ? 'read' : 'write', value }
  }
  if (isConfirmed) await request('GET', '/raft/barrier')
  const pin = await request('GET', `/allocations/${cid}`)
  return { kind: 'read', value: pin === undefined ? '' : (JSON.parse(pin) as { name: string }).name }
}

export async function checkHistory (cluster: RaftProcesses, options: HistoryOptions): Promise<Verdict> {
  const random = seededRandom(options.seed)
  const anyMember = (): RaftProcess => cluster.members[Math.floor(random() * cluster.members.length)] as RaftProcess
  const histories = new Map<number, Operation[]>()
  const counts = { answered: 0, reads: 0, open: 0, faults: 0 }
  let serial = 0
  let isOver = false

  const client = async (_: unknown, index: number): Promise<void> => {
    // Each client sticks to one member, so that both sides of a partition receive requests.
    const member = cluster.members[index % cluster.members.length] as RaftProcess
    while (!isOver) {
      const number = Math.floor(++serial / rotation) * busyCids + Math.floor(random() * busyCids)
      const history = histories.get(number) ?? []
      histories.set(number, history)
      const value = random() < 0.5 ? undefined : random() < 0.15 ? '' : `v${serial}`
      const begin = performance.now()
      try {
        const seen = await perform(member, testCid(number).toString(), value, options.isConfirmed)
        history.push({ ...seen, begin, end: performance.now() })
        counts.answered++
        if (seen.kind === 'read') counts.reads++
      } catch {
        if (value !== undefined) {
          history.push({ kind: 'write', value, begin, end: Infinity })
          counts.open++
        }
        await sleep(200)
      }
    }
  }

  const running = Promise.all(Array.from({ length: clients }, client))
  try {
    while (counts.answered < options.operations || counts.faults < options.faults) {
      const fault = faults[counts.faults++ % faults.length] ?? 'kill'
      const leader = await cluster.leader()
      const victim = random() < 0.7 ? leader : anyMember()
      options.log(
        `${counts.answered} operations completed; ${fault}: ${victim === leader ? 'the leader' : 'a follower'}`
      )
      await cluster.injectFault(victim, fault, 1500 + 1500 * random())
      await sleep(800)
    }
  } finally {
    isOver = true
    await running
  }
  return { ...counts, wrong: [...histories.values()].filter((history) => !isLinearizable(history)) }
}
