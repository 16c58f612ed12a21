import * as fc from 'fast-check'
import { equals } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { IpfsPins } from '../../../../src/cluster/tracker/ipfs-pins.ts'
import { Leftovers } from '../../../../src/cluster/tracker/leftovers.ts'
import type { OperationState, OperationType } from '../../../../src/cluster/tracker/operation.ts'
import { Operation } from '../../../../src/cluster/tracker/operation.ts'
import { Operations } from '../../../../src/cluster/tracker/operations.ts'
import { WaitingOperations } from '../../../../src/cluster/tracker/waiting.ts'
import { peerConnector } from '../../../../src/content/ipfs/peer-connector.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { ManualClock, testCid } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'

it('Leftovers caches the list of IPFS pins, and refreshes it on time even if the clock is set back', async () => {
  const [clock, connector] = [new ManualClock(), new MemoryConnector()]
  const leftovers = new Leftovers({
    connector: peerConnector(connector),
    clock,
    log: silentLogger.forComponent('test')
  })
  const listings = async (): Promise<number> => {
    for (let number = 1; number <= 1000; number++) leftovers.add(testCid(number))
    await leftovers.hasNothing(new Operation(testCid(1), queued({ type: 'remote' })), 1000, {})
    return connector.calls.filter((call) => call === 'pins').length
  }
  connector.before('pins', async () => {
    await clock.advance(1000)
  })
  expect([await listings(), await listings()]).toEqual([1, 1])
  const { now } = clock
  clock.now = () => now() - 3_600_000
  expect(await listings()).toBe(2)
})

const queued = (change: Partial<OperationState> = {}): OperationState => ({
  type: 'pin',
  phase: 'queued',
  priority: false,
  attempts: 0,
  timestamp: 1,
  error: '',
  ...change
})

describe('WaitingOperations', () => {
  const id = (number: number): Uint8Array => testCid(number).bytes
  const drain = (operations: WaitingOperations, type: OperationType): string[] => {
    const taken: string[] = []
    for (let next = operations.shift(type); next !== undefined; next = operations.shift(type)) {
      taken.push(CID.decode(next.id).toString())
    }
    return taken
  }

  it('dequeues priority operations first, in FIFO order, and supports insertion at the front', () => {
    const operations = new WaitingOperations()
    for (const [number, priority] of [[1, false], [2, true], [3, false], [4, true]] as const) {
      operations.set(id(number), queued({ priority }))
    }
    operations.set(id(5), queued({ type: 'unpin' }))
    operations.set(id(6), queued({ priority: true }), true)
    operations.set(id(7), queued({ phase: 'failed', error: 'no' }))
    expect([
      operations.waiting('pin', true),
      operations.waiting('pin', false),
      operations.waiting('unpin', false),
      operations.size
    ]).toEqual([3, 2, 1, 7])
    expect(drain(operations, 'pin')).toEqual([6, 2, 4, 1, 3].map((number) => testCid(number).toString()))
    expect(operations.get(id(7))).toEqual(queued({ phase: 'failed', error: 'no' }))
    expect(operations.has(id(5))).toBe(true)
  })

  it('returns the timestamp of the oldest queued operation', () => {
    const operations = new WaitingOperations()
    expect(operations.oldest('pin')).toBeUndefined()
    for (
      const [number, change] of [
        [1, { timestamp: 30 }],
        [2, { timestamp: 20, priority: true }],
        [3, { timestamp: 40, priority: true }],
        [4, { timestamp: 1, phase: 'failed' }],
        [5, { timestamp: 2, type: 'unpin' }]
      ] as const
    ) operations.set(id(number), queued(change))
    expect([operations.oldest('pin'), operations.oldest('unpin'), operations.oldest('remote')]).toEqual([
      20,
      2,
      undefined
    ])
    operations.shift('pin')
    expect(operations.oldest('pin')).toBe(30)
    drain(operations, 'pin')
    expect(operations.oldest('pin')).toBeUndefined()
  })

  it('behaves like a plain list under random operations', async () => {
    const cid = fc.record({
      code: fc.constantFrom(0x55, 0x70),
      size: fc.constantFrom(0, 1, 32, 64),
      byte: fc.integer({ min: 0, max: 40 })
    })
      .map(({ code, size, byte }) => CID.createV1(code, Digest.create(0x12, new Uint8Array(size).fill(byte))).bytes)
    const state = fc.record({
      type: fc.constantFrom('pin' as const, 'unpin' as const, 'remote' as const),
      phase: fc.constantFrom('queued' as const, 'failed' as const),
      priority: fc.boolean(),
      attempts: fc.nat(60_000),
      timestamp: fc.nat(),
      error: fc.constantFrom('', 'one', 'two')
    })
    const step = fc.oneof(
      { weight: 5, arbitrary: fc.record({ kind: fc.constant('set' as const), id: cid, state, first: fc.boolean() }) },
      fc.record({ kind: fc.constant('delete' as const), id: cid }),
      fc.record({
        kind: fc.constant('shift' as const),
        type: fc.constantFrom('pin' as const, 'unpin' as const, 'remote' as const)
      })
    )
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 400, size: 'max' }), (steps) => {
        const operations = new WaitingOperations()
        let plain: Array<{ readonly id: Uint8Array, readonly state: OperationState }> = []
        const without = (id: Uint8Array) => plain.filter((item) => !equals(item.id, id))
        for (const step of steps) {
          if (step.kind === 'set') {
            plain = step.first ? [step, ...without(step.id)] : [...without(step.id), step]
            operations.set(step.id, step.state, step.first)
          } else if (step.kind === 'delete') {
            expect(operations.delete(step.id)).toBe(plain.length > without(step.id).length)
            plain = without(step.id)
          } else {
            const waiting = plain.filter(({ state }) => state.type === step.type && state.phase === 'queued')
            const next = waiting.find(({ state }) => state.priority) ?? waiting[0]
            expect(operations.shift(step.type)).toEqual(next && { id: next.id, state: next.state })
            if (next !== undefined) plain = without(next.id)
          }
          expect(operations.size).toBe(plain.length)
        }
        for (const { id, state } of plain) expect(operations.get(id)).toEqual(state)
        expect([...operations.entries()].map(([id]) => CID.decode(id).toString()).sort()).toEqual(
          plain.map(({ id }) => CID.decode(id).toString()).sort()
        )
      }),
      { numRuns: 40 }
    )
  })

  it('keeps FIFO order for many operations, and works after it has been emptied', () => {
    const operations = new WaitingOperations()
    for (let number = 0; number < 5000; number++) operations.set(id(number), queued())
    for (let number = 0; number < 5000; number++) {
      expect(operations.shift('pin')?.id).toEqual(id(number))
      operations.set(id(5000 + number), queued())
    }
    expect(drain(operations, 'pin')).toEqual(
      Array.from({ length: 5000 }, (_, index) => testCid(5000 + index).toString())
    )
    expect(operations.shift('pin')).toBeUndefined()
    operations.set(id(1), queued())
    expect(operations.get(id(1))).toEqual(queued())
  })
})

describe('operations', () => {
  const open = (limit = 10) => {
    const changes: string[] = []
    const operations = new Operations({
      limit,
      onChange: ({ cid }, { type, phase, error }) => {
        changes.push(`${cid} ${type} ${phase}${error && `: ${error}`}`)
      }
    })
    return {
      operations,
      changes,
      enqueue: (number: number, type: OperationType = 'pin', priority = false) =>
        operations.enqueue(type, pinWith(testCid(number)), { now: 1, priority: () => priority })
    }
  }
  const never = new AbortController().signal

  it('wakes an idle worker when an operation is queued, and limits the length of each queue', async () => {
    const { operations, enqueue } = open(1)
    const waiting = operations.take('pin', never)
    expect([enqueue(1)?.phase, (await waiting)?.key]).toEqual(['queued', testCid(1).toString()])
    expect([
      enqueue(2)?.phase,
      enqueue(3)?.phase,
      enqueue(4, 'pin', true)?.phase,
      enqueue(5, 'pin', true)?.phase,
      enqueue(6, 'unpin')?.phase
    ]).toEqual(['queued', 'failed', 'queued', 'failed', 'queued'])
    expect([operations.count('pin_queued'), operations.count('pin_error'), operations.count('unpin_queued')]).toEqual([
      3,
      2,
      1
    ])
    const abort = new AbortController()
    const ending = open().operations.take('pin', abort.signal)
    abort.abort()
    expect(await ending).toBeUndefined()
  })

  it("keeps a failed operation's error, and starts a new operation only after the cancelled one has ended", async () => {
    const { operations, changes, enqueue } = open()
    enqueue(1)
    const operation = await operations.take('pin', never)
    if (operation === undefined) throw new Error('no operation was dequeued')
    expect(operations.begin(operation, pinWith(operation.cid), 2)?.aborted).toBe(false)
    operations.fail(operation, `cannot pin ${testCid(1)}, that is ${testCid(1)}`, 3)
    expect(operations.get(testCid(1))).toEqual(
      queued({ phase: 'failed', attempts: 1, timestamp: 3, error: `cannot pin ${testCid(1)}, that is ${testCid(1)}` })
    )
    expect(operations.byText(testCid(1).toString())).toEqual(operations.get(testCid(1)))
    enqueue(1)
    const again = await operations.take('pin', never)
    if (again === undefined) throw new Error('no operation was dequeued')
    const ended = Promise.withResolvers<void>()
    again.running = ended.promise
    const signal = operations.begin(again, pinWith(again.cid), 4)
    enqueue(1, 'unpin')
    expect([again.attempts, again.cancelled, signal?.aborted]).toEqual([2, true, true])
    expect((await operations.take('unpin', never))?.after).toBe(ended.promise)
    expect(changes.map((text) => text.replaceAll(testCid(1).toString(), 'one'))).toEqual([
      'one pin queued',
      'one pin running',
      'one pin failed: cannot pin one, that is one',
      'one pin queued',
      'one pin running',
      'one unpin queued'
    ])
  })
})

describe('IpfsPins', () => {
  it('distinguishes pin modes, CID versions, codecs and hash functions', () => {
    const pins = new IpfsPins()
    const digest = Digest.create(0x12 as const, testCid(1).multihash.digest)
    const recursive = CID.createV1(0x70, digest)
    const direct = CID.createV0(digest)
    pins.add(cidKey(recursive), 'recursive')
    pins.add(cidKey(direct), 'direct')
    pins.add(cidKey(testCid(2)), 'indirect')
    expect([pins.has(cidKey(recursive), -1), pins.has(cidKey(recursive), 0), pins.has(cidKey(recursive), 2)]).toEqual([
      true,
      false,
      true
    ])
    expect([pins.has(cidKey(direct), -1), pins.has(cidKey(direct), 0)]).toEqual([false, true])
    expect([
      pins.has(cidKey(testCid(1)), -1),
      pins.has(cidKey(testCid(2)), -1),
      pins.has(cidKey(CID.createV1(0x70, Digest.create(0x1b, digest.digest))), -1)
    ]).toEqual([false, false, false])
  })

  it('behaves like a plain map for random CIDs', async () => {
    const cid = fc.record({
      code: fc.constantFrom(0x55, 0x70),
      hash: fc.constantFrom(0, 0x12, 0x13),
      digest: fc.uint8Array({ minLength: 0, maxLength: 40 })
    })
      .map(({ code, hash, digest }) => CID.createV1(code, Digest.create(hash, digest)))
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(cid, fc.constantFrom('recursive', 'direct')), { maxLength: 200 }),
        fc.array(cid),
        (added, others) => {
          const pins = new IpfsPins()
          const plain = new Set<string>()
          for (const [one, status] of added) {
            pins.add(cidKey(one), status)
            plain.add(`${one} ${status}`)
          }
          for (const one of [...added.map(([known]) => known), ...others]) {
            expect(pins.has(cidKey(one), -1)).toBe(plain.has(`${one} recursive`))
            expect(pins.has(cidKey(one), 0)).toBe(plain.has(`${one} direct`))
          }
        }
      )
    )
  })

  it('grows beyond its initial capacity', () => {
    const pins = new IpfsPins()
    for (let number = 0; number < 20_000; number++) pins.add(cidKey(testCid(number * 2)), 'recursive')
    const wrong = Array.from({ length: 20_000 }, (_, number) => number).filter((number) =>
      pins.has(cidKey(testCid(number)), -1) !== (number % 2 === 0)
    )
    expect(wrong).toEqual([])
  })
})
