import { describe, expect, it } from 'vitest'
import type { HolderStatus, StatusResponse } from '../../../../../src/cluster/holders/holder-status.ts'
import { timingFor } from '../../../../../src/cluster/holders/timing.ts'
import { ClusterView } from '../../../../../src/features/repair/reconciler/cluster-view.ts'
import { Scanner } from '../../../../../src/features/repair/reconciler/scanner.ts'
import { collect, ManualClock } from '../../../../contract/values.ts'
import { pinJson } from './fixtures.ts'

const hour = 3_600_000
const timing = timingFor(hour)
const [large, next] = [pinJson('large', 1, 1, ['b']), pinJson('next', 1, 1, ['b'])]

const statusOf = (pin: typeof large, status: HolderStatus['status'], progress?: number): HolderStatus => ({
  ...pin,
  status,
  outOfSpace: false,
  progress
})

/** Polls the holder `b` once per hour, and returns the view. */
async function after (hours: number, respond: (hour: number) => StatusResponse): Promise<ClusterView> {
  let now = 0
  const view = new ClusterView({
    self: 'a',
    clock: new ManualClock(),
    monotonic: () => now * hour,
    peers: () => ['a', 'b'].map((id) => ({ id, online: true, light: false })),
    pinsetVersion: () => '',
    pins: async function* () {}
  }, timing)
  const unfinished = async (peer: string): Promise<StatusResponse> => peer === 'b' ? respond(now) : []
  for (; now <= hours; now++) await view.poll({ unfinished, statuses: unfinished }, {})
  return view
}

const stateOf = (view: ClusterView, { cid }: typeof large): string => view.replica(cid, 'b', hour).state

describe('after three days, a transfer', () => {
  it('that makes progress is still pending, and so is one that waits behind it', async () => {
    const view = await after(72, (time) => [statusOf(large, 'pinning', time), statusOf(next, 'pin_queued')])
    expect([stateOf(view, large), stateOf(view, next)]).toEqual(['pending', 'pending'])
  })

  it('that stopped two days ago has failed', async () => {
    const view = await after(
      72,
      (time) => [statusOf(large, 'pinning', Math.min(24, time)), statusOf(next, 'pin_queued')]
    )
    expect([stateOf(view, large), stateOf(view, next)]).toEqual(['failed', 'failed'])
  })

  it('whose retries never get further has failed', async () => {
    const view = await after(
      72,
      (time) => [time % 4 === 3 ? statusOf(large, 'pin_error') : statusOf(large, 'pinning', time % 4)]
    )
    expect([stateOf(view, large), view.assess(large).state]).toEqual(['failed', 'unavailable'])
  })

  it('that gets further after each error is still pending', async () => {
    const view = await after(
      71,
      (time) => [time % 4 === 3 ? statusOf(large, 'pin_error') : statusOf(large, 'pinning', time)]
    )
    expect(stateOf(view, large)).toBe('pending')
  })
})

it('a pin that an incomplete listing omits is unknown, not safe', async () => {
  const view = await after(0, () => Object.assign([statusOf(large, 'pinning', 1)], { isPartial: true }))
  expect([view.assess(large).state, view.assess(next).state]).toEqual(['pending', 'unknown'])
})

it.each([['pinned', 'unknown'], ['cluster_error', 'unavailable']] as const)(
  'if a holder fails the poll and then reports %s for one pin, its other pins are %s',
  async (status, state) => {
    const view = await after(0, () => 'silent')
    const respond = async (): Promise<StatusResponse> => [statusOf(large, status)]
    await view.statuses.check({ unfinished: respond, statuses: respond }, [{ pin: large, peer: 'b' }], {})
    expect(view.assess(next).state).toBe(state)
  }
)

it('a list of shards that only an offline server has is unavailable, and so is its file', async () => {
  const list = { ...pinJson('list', -1, -1, []), type: 'clusterdag-pin' } as const
  const host = {
    self: 'b',
    clock: new ManualClock(),
    monotonic: () => 0,
    peers: () => ['a', 'b'].map((id) => ({ id, online: id === 'b', light: false })),
    pinsetVersion: () => '',
    pins: async function* () {
      yield [list]
    },
    partsOf: async () => [list, large],
    elements: async () => [],
    contested: async function* () {}
  }
  const view = new ClusterView(host, timing)
  const states = (): string[] =>
    view.assessParts(pinJson('root', 1, 1, []), [list, large]).map(({ assessment }) => assessment.state)
  view.refresh()
  expect(states()).toEqual(['safe'])
  view.statuses.note('list', 'b', 'error')
  expect(states()).toEqual(['unavailable', 'safe'])
  expect(await collect(new Scanner(host, view, timing).list('unavailable', {}))).toMatchObject([{ offline: ['a'] }])
})
