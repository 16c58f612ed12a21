/** Tests pin batching. Pins are batched only when many are queued, and each pin in a batch still has its own status. */
import { multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { describe, expect, it, vi } from 'vitest'
import type { AbortOptions } from '../../../../src/base/component.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import type { KuboRequest } from '../../../../src/content/ipfs/kubo/http.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { PinTimeoutError } from '../../../../src/model/blocks/errors.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { parseStatusFilter } from '../../../../src/model/pin/status.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, ManualClock, testCid } from '../../../contract/values.ts'
import { untilAborted } from '../../../contract/waiting.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { testTracker } from './test-tracker.ts'

class BatchConnector extends MemoryConnector {
  /** CIDs whose content is not local. */
  readonly missing = new Set<string>()
  /** The size of each batch. */
  readonly batchSizes: number[] = []
  beforeBatch: ((cids: readonly CID[]) => Promise<void>) | undefined

  async pinLocal (cids: readonly CID[], { signal }: AbortOptions = {}): Promise<void> {
    this.batchSizes.push(cids.length)
    const aborted = Promise.withResolvers<never>()
    signal?.addEventListener('abort', () => {
      aborted.reject(signal.reason as Error)
    }, { once: true })
    await Promise.race([this.beforeBatch?.(cids), aborted.promise])
    for (const cid of cids) {
      if (this.missing.has(cid.toString())) throw new Error('block was not found locally')
      await super.pin(pinWith(cid))
    }
  }
}

async function setup (count: number, change: (number: number) => Partial<Pin> = () => ({})) {
  const [pinset, connector, clock] = [new TestPinset(), new BatchConnector(), new ManualClock()]
  const tracker = testTracker({ pinset, connector, clock }, { concurrentPins: 2 })
  const pin = (number: number): Pin => ({
    ...pinWith(testCid(number), { replicationFactorMin: -1, replicationFactorMax: -1 }),
    timestamp: clock.now(),
    ...change(number)
  })
  for (let number = 1; number <= count; number++) tracker.track(pinset.put(pin(number)))
  return {
    pinset,
    connector,
    tracker,
    pin,
    done: async (errors = 0): Promise<void> => {
      await vi.waitFor(() => {
        expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: errors })
      }, 5000)
    },
    held: async (): Promise<number> => (await collect(connector.pins())).length,
    alone: (): number => connector.calls.filter((call) => call.startsWith('pin ')).length
  }
}

/**
 * Creates a tracker backed by a mock kubo that has no pins. The mock passes each `pin/add` call to `respond` and
 * records the call's CIDs.
 */
async function withKubo (
  respond: (cids: readonly string[], request: KuboRequest) => Promise<string>,
  respondToList = async (_request: KuboRequest): Promise<string> => '{"Message":"path is not pinned"}'
) {
  const clock = new ManualClock()
  const calls: Array<readonly string[]> = []
  const connector = new KuboConnector(
    multiaddr('/ip4/127.0.0.1/tcp/5001'),
    { logger: silentLogger, clock },
    {
      pinTimeout: 100,
      requestTimeout: 200,
      post: async (url, request) => {
        const isList = url.includes('/pin/ls?')
        const cids = new URL(url).searchParams.getAll('arg')
        const isAdd = url.includes('/pin/add?')
        if (isAdd) calls.push(cids)
        const text =
          await (isList ? respondToList(request) : isAdd ? respond(cids, request) : '{"Message":"not found"}')
        return {
          status: text.startsWith('{"Message') ? 500 : 200,
          body: (async function* () {
            yield new TextEncoder().encode(text)
          })()
        }
      }
    }
  )
  const pinset = new TestPinset()
  const tracker = testTracker({ pinset, connector, clock }, { concurrentPins: 1 })
  for (let number = 1; number <= 8; number++) {
    tracker.track(
      pinset.put({
        ...pinWith(testCid(number), { replicationFactorMin: -1, replicationFactorMax: -1 }),
        timestamp: clock.now()
      })
    )
  }
  await tracker.start()
  return {
    tracker,
    calls,
    errors: async (): Promise<readonly string[]> => {
      await vi.waitFor(() => {
        expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 8 })
      }, 10_000)
      return (await collect(tracker.statusAll(parseStatusFilter('pin_error')))).map(({ cid, error, attemptCount }) =>
        `${attemptCount} ${error.replaceAll(cid.toString(), 'CID')}`
      )
    }
  }
}

describe('pin batching against kubo', () => {
  it('pins individually if kubo hangs on batches', async () => {
    const { tracker, calls } = await withKubo(async (cids, request) =>
      cids.length > 1 ? await untilAborted(request) : '{"Pins":["x"]}'
    )
    await vi.waitFor(() => {
      expect([calls.length, tracker.counts()]).toEqual([9, { pinQueued: 0, pinning: 0, pinError: 0 }])
    }, 10_000)
    expect(calls.map(({ length }) => length)).toEqual([2, 1, 1, 1, 1, 1, 1, 1, 1])
  })

  it('fails each pin with a timeout if kubo hangs', async () => {
    const { errors } = await withKubo(async (_, request) => await untilAborted(request))
    expect(await errors()).toEqual(
      Array.from(
        { length: 8 },
        () => `1 ${new PinTimeoutError(testCid(1), 100).message.replaceAll(testCid(1).toString(), 'CID')}`
      )
    )
  })

  it('fails each pin with its own error if kubo is unreachable', async () => {
    const refused = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' })
    const refuse = async (): Promise<never> => {
      throw refused
    }
    const { errors } = await withKubo(refuse, refuse)
    expect(await errors()).toEqual(
      Array.from(
        { length: 8 },
        () =>
          '1 Post "http://127.0.0.1:5001/api/v0/pin/ls?stream=true&arg=CID&type=recursive": dial tcp 127.0.0.1:5001: connect: connection refused'
      )
    )
  })

  it('sends no pin/add request if the pin/ls check fails', async () => {
    const listRequest = 'pin/ls?stream=true&arg=CID&type=recursive'
    for (
      const [respondToList, error] of [
        [untilAborted, `IPFS request (${listRequest}) timed out: no response within 0.2 s`],
        [async () => '', 'empty IPFS response to the pin status request for CID'],
        [
          async () => '{"Message":"datastore closed"}',
          `IPFS error (${listRequest}). Code: 500. Message: datastore closed`
        ]
      ] as const
    ) {
      const { errors, calls } = await withKubo(async () => '{"Pins":["x"]}', respondToList)
      expect(await errors()).toEqual(Array.from({ length: 8 }, () => `1 ${error}`))
      expect(calls).toEqual([])
    }
  })

  it('does not mark any pin as pinned after an empty, malformed or error response', async () => {
    for (
      const [body, error] of [
        ['{}', 'IPFS response ended before the pin of CID was confirmed'],
        ['', 'IPFS response ended before the pin of CID was confirmed'],
        ['<html>', 'IPFS response is not valid JSON: <html>'],
        [
          '{"Message":"pin: disk full"}',
          'IPFS error (pin/add?arg=CID&recursive=true&progress=true). Code: 500. Message: pin: disk full'
        ]
      ] as const
    ) {
      const { errors } = await withKubo(async () => body)
      expect(await errors()).toEqual(Array.from({ length: 8 }, () => `1 ${error}`))
    }
  })
})

describe('pin batching', () => {
  it('increases the batch size while batches succeed, and does not batch if few pins are queued', async () => {
    const { connector, tracker, done, held } = await setup(500)
    const reported: string[] = []
    tracker.onChange(({ cid, status, attemptCount }) => {
      if (cid.equals(testCid(400))) reported.push(`${status} ${attemptCount}`)
    })
    await tracker.start()
    await done()
    expect(await held()).toBe(500)
    expect(connector.batchSizes[0]).toBe(2)
    expect(Math.max(...connector.batchSizes)).toBe(32)
    expect(connector.batchSizes.length).toBeLessThan(50)
    expect(reported).toEqual(['pinning 1', 'pinned 0'])
    const few = await setup(2)
    await few.tracker.start()
    await few.done()
    expect(few.connector.batchSizes).toEqual([])
  })

  it('batches pins that arrive at the same moment', async () => {
    const { pinset, connector, tracker, pin, done } = await setup(0)
    await tracker.start()
    for (let number = 1; number <= 5; number++) tracker.track(pinset.put(pin(number)))
    await done()
    expect(connector.batchSizes).toEqual([2])
  })

  it('retries the pins of a failed batch individually, so that only the unavailable pin fails', async () => {
    const { connector, tracker, done, held } = await setup(300)
    connector.missing.add(testCid(100).toString())
    connector.before('pin', async (cid) => {
      if (cid?.equals(testCid(100)) === true) throw new Error('no provider has it')
    })
    await tracker.start()
    await done(1)
    expect(await held()).toBe(299)
    expect(await tracker.status(testCid(100))).toMatchObject({
      status: 'pin_error',
      error: 'no provider has it',
      attemptCount: 1
    })
  })

  it('uses batches less often if they keep failing because their content is not local', async () => {
    const { connector, tracker, done, held } = await setup(2000)
    for (let number = 1; number <= 2000; number++) connector.missing.add(testCid(number).toString())
    await tracker.start()
    await done()
    expect(await held()).toBe(2000)
    expect(connector.batchSizes.length).toBeLessThan(20)
  })

  it('does not batch direct pins or pin updates', async () => {
    const { connector, tracker, done } = await setup(
      300,
      (number) =>
        number % 7 === 0 ? { maxDepth: 0, mode: 'direct' } : number % 11 === 0 ? { pinUpdate: testCid(number - 1) } : {}
    )
    const together: string[] = []
    connector.beforeBatch = async (cids) => {
      together.push(...cids.map(String))
    }
    await tracker.start()
    await done()
    for (let number = 7; number <= 300; number += 7) expect(together).not.toContain(testCid(number).toString())
    for (let number = 11; number <= 300; number += 11) expect(together).not.toContain(testCid(number).toString())
    expect((await collect(connector.pins())).filter(({ status }) => status === 'direct')).toHaveLength(42)
  })

  it('when a pin in a batch is cancelled, unpins it and re-queues the other pins of the batch', async () => {
    const { pinset, connector, tracker, done, held } = await setup(20)
    const first = Promise.withResolvers<readonly CID[]>()
    connector.beforeBatch = async (cids) => {
      connector.beforeBatch = undefined
      first.resolve(cids)
      await new Promise<never>(() => {})
    }
    await tracker.start()
    const [cancelled, other] = await first.promise
    if (cancelled === undefined || other === undefined) throw new Error('expected at least two CIDs in the batch')
    expect((await tracker.status(cancelled)).status).toBe('pinning')
    pinset.delete(cancelled)
    tracker.untrack(cancelled)
    await done()
    await vi.waitFor(async () => {
      expect((await tracker.status(cancelled)).status).toBe('unpinned')
    })
    expect([await held(), (await tracker.status(other)).status]).toEqual([19, 'pinned'])
  })

  it('pins a CID again if its options change during the batch', async () => {
    const { pinset, connector, tracker, pin, done } = await setup(20)
    connector.beforeBatch = async ([cid]) => {
      connector.beforeBatch = undefined
      for (let number = 1; number <= 20; number++) {
        if (cid?.equals(testCid(number)) === true) {
          tracker.track(pinset.put({ ...pin(number), maxDepth: 0, mode: 'direct' }))
        }
      }
    }
    await tracker.start()
    await done()
    expect((await collect(connector.pins())).filter(({ status }) => status === 'direct')).toHaveLength(1)
  })

  it('aborts the batch when the tracker stops', async () => {
    const { connector, tracker } = await setup(20)
    const begun = Promise.withResolvers<void>()
    connector.beforeBatch = async () => {
      begun.resolve()
      await new Promise<never>(() => {})
    }
    await tracker.start()
    await begun.promise
    await tracker.stop()
    expect(connector.batchSizes.length).toBeGreaterThan(0)
  })
})
