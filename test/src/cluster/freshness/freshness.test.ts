/** Puts a peer into each state, and checks what every guard then does. */
import { describe, expect, it } from 'vitest'
import { type Contact, Freshness } from '../../../../src/cluster/freshness/freshness.ts'
import { type PinsetState, pinsetStates, type Purpose, purposes } from '../../../../src/cluster/freshness/policy.ts'
import type { ReplayState } from '../../../../src/model/log-progress.ts'
import type { HeldPinset, HeldTarget } from '../../../../src/pinset/reader/held-pinset.ts'
import { ManualClock } from '../../../contract/values.ts'

interface Facts {
  stage?: Contact['stage']
  replay?: ReplayState
  missing?: number
  hasGap?: boolean
  isOlderAway?: boolean
  isCutOff?: boolean
  isBehind?: boolean
  hasLost?: boolean
  isPartial?: boolean
}

const held = { pinName: 'held' }

function peerWith (facts: Facts) {
  const clock = new ManualClock()
  const counts = { synced: 10, known: 10 + (facts.missing ?? 0) }
  const pinset = { isHeld: async (target: HeldTarget) => target === held } as HeldPinset
  const freshness = new Freshness({
    progress: () => ({ heads: 1, height: 10, queue: 0, wanted: 0, dirty: false, ...counts }),
    onProgress: () => () => {},
    replay: { state: facts.replay ?? 'idle', hasHeads: true, pinset }
  }, clock)
  freshness.reportContact({
    stage: facts.stage ?? 'heard',
    servers: [],
    isCutOff: () => facts.isCutOff === true,
    isOlderServerAway: () => facts.isOlderAway === true
  })
  freshness.reportLag(facts.isBehind === true ? { state: 'behind', missing: 1, cause: undefined } : undefined)
  freshness.reportLoss(facts.hasLost === true)
  freshness.reportPartial({ isPartial: facts.isPartial === true, isUndecided: false })
  freshness.watchGaps(() => facts.hasGap === true)
  return { freshness, clock, counts }
}

/** Describes a guard by what it does within a minute in which nothing changes. */
async function behaviorOf (facts: Facts, purpose: Purpose): Promise<string> {
  const { freshness, clock } = peerWith(facts)
  const ended = new AbortController()
  const results: Array<boolean | undefined> = []
  for (const [at, target] of [undefined, held].entries()) {
    freshness.objection(purpose, { target, signal: ended.signal })
      .then((reason) => results[at] = reason === undefined, () => {})
  }
  await clock.advance(1000)
  const [atOnce, ifHeld] = results
  await clock.advance(60_000)
  ended.abort()
  if (atOnce === undefined) return results[0] === undefined ? 'wait' : 'soon'
  return !atOnce ? 'no' : ifHeld === false ? 'unheld' : freshness.permits(purpose) ? 'yes' : 'ask'
}

const all = purposes.join(' ')

/** The facts that put a peer into each state, and the purposes that it does not simply permit then. */
const cases: Record<PinsetState, readonly [Facts, Readonly<Record<string, string>>]> = {
  current: [{}, {}],
  receiving: [{ missing: 1 }, { soon: 'publish revise expose dropOrphans bill', no: 'repair report' }],
  starting: [{ stage: 'starting' }, { wait: all, no: 'dropOrphans repair report bill', yes: 'read' }],
  asking: [{ stage: 'asking' }, { wait: all, no: 'dropOrphans repair report bill' }],
  listWait: [
    { stage: 'listWait' },
    { wait: 'publish revise expose release vouch', no: 'dropOrphans repair report bill' }
  ],
  catchingUp: [
    { replay: 'running' },
    { wait: all, no: 'dropOrphans repair report bill', yes: 'withdraw' }
  ],
  stalled: [{ replay: 'stalled' }, { no: all, ask: 'read add', soon: 'publish revise', yes: 'withdraw collect' }],
  behind: [
    { isBehind: true },
    { soon: 'publish revise', no: 'expose release dropOrphans repair vouch report bill' }
  ],
  gap: [{ missing: 1, hasGap: true }, { no: 'revise dropOrphans report bill' }],
  heldGap: [
    { replay: 'stalled', hasGap: true },
    { no: all, ask: 'read add', unheld: 'publish rewrite expose vouch', yes: 'withdraw collect repair' }
  ],
  cutOff: [{ stage: 'alone', isCutOff: true }, { no: 'dropOrphans bill' }],
  olderAway: [{ isOlderAway: true }, { no: 'expose' }],
  lost: [{ hasLost: true }, { no: 'revise release vouch bill' }],
  partial: [
    { isPartial: true },
    { no: all, ask: 'read add rewrite expose remove', yes: 'publish withdraw collect release' }
  ]
}

describe.for(pinsetStates)('in the state %s', (state) => {
  const [facts, restricted] = cases[state]

  it('no other state applies', () => {
    const { freshness } = peerWith(facts)
    expect(pinsetStates.filter((each) => freshness.is(each))).toEqual(
      state === 'olderAway' ? ['current', state] : [state]
    )
  })

  it.for(purposes)('the guard for %s follows the policy', async (purpose) => {
    // A later entry overrides an earlier one.
    const [expected = 'yes'] = Object.entries(restricted).findLast(([, list]) => list.split(' ').includes(purpose))
      ?? []
    expect(await behaviorOf(facts, purpose)).toBe(expected)
  })
})

it('applies the strictest decision, but first waits for a state that ends by itself', async () => {
  expect(await behaviorOf({ replay: 'stalled', hasLost: true }, 'revise')).toBe('no')
  expect(await behaviorOf({ replay: 'stalled', stage: 'asking' }, 'remove')).toBe('wait')
})

it('the only trusted server does not wait for its first connections', () => {
  const { freshness } = peerWith({})
  freshness.reportContact({ stage: 'starting', servers: [], isCutOff: () => false, isOnlyServer: () => true })
  expect(freshness.is('current')).toBe(true)
})

it('awaits only the changes that were known at first', async () => {
  const { freshness, clock, counts } = peerWith({ missing: 2 })
  const objection = freshness.objection('publish')
  Object.assign(counts, { synced: 12, known: 20 })
  await clock.advance(60_000)
  expect(await objection).toBeUndefined()
})

it.for(
  [
    ['receiving', 'health sync --give-up'],
    ['stalled', 'health sync --give-up'],
    ['gap', 'health sync --give-up'],
    ['heldGap', 'health sync --give-up'],
    ['cutOff', 'peers rm']
  ] as const
)('a refusal in the state %s names "%s"', async ([state, remedy]) => {
  const { freshness, clock } = peerWith(cases[state][0])
  const objection = freshness.objection('dropOrphans')
  await clock.advance(60_000)
  expect(await objection).toContain(remedy)
})
