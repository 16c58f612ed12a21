import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { framesOf } from '../../../../../src/base/encoding/frames.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { ByteStream } from '../../../../../src/network/transport/transport.ts'
import {
  decodeSyncResponse,
  encodeSyncRequest,
  maxSyncResponse,
  type SyncResponse
} from '../../../../../src/pinset/crdt-map/bulk/frames.ts'
import { serveSync } from '../../../../../src/pinset/crdt-map/bulk/server.ts'
import { summarize } from '../../../../../src/pinset/crdt-map/bulk/summary.ts'
import type { DeltaBlock } from '../../../../../src/pinset/crdt/block.ts'
import { chain } from '../../crdt/random-dag.ts'
import { PinMap } from '../pin-map.ts'

const logger = silentLogger.forComponent('crdt')
const history = chain(600, 0)

async function mapOf (blocks: readonly DeltaBlock[]): Promise<PinMap> {
  const map = new PinMap({ store: new MemoryStore(), logger })
  await map.open()
  await map.merge(blocks)
  return map
}

async function* once (bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}

/** Serves a peer that has the first `known` blocks. The source's index hangs after 100 keys until `resume` is called. */
async function serveSlowly (known: number) {
  const [source, requester] = [await mapOf(history), await mapOf(history.slice(0, known))]
  const { promise, resolve: resume } = Promise.withResolvers<void>()
  const order = source.order.bind(source)
  vi.spyOn(source, 'order').mockImplementation(async function* () {
    for await (const sortKeys of order()) {
      yield sortKeys.slice(0, 100)
      await promise
      yield sortKeys.slice(100)
    }
  })
  const responses: SyncResponse[] = []
  const stream = {
    source: once(encodeSyncRequest(await summarize(requester.order(), requester.blocks))),
    write: async (bytes: Uint8Array) => {
      for await (const body of framesOf(once(bytes), maxSyncResponse)) responses.push(decodeSyncResponse(body))
    },
    closeWrite: async () => {}
  } as unknown as ByteStream
  const served = serveSync(stream, source, logger, { idleTimeout: 60_000, onBadRequest: () => {} }, false)
  return { responses, resume, served }
}

it.for([['a new peer', 0, 600], ['a returning peer', 500, 504]] as const)(
  'responds to %s before it has read its index, and then sends only the missing blocks',
  async ([, known, planned]) => {
    const { responses, resume, served } = await serveSlowly(known)
    await vi.waitFor(() => expect(responses).toMatchObject([{ kind: 'plan', blocks: planned }, { kind: 'heads' }]))
    resume()
    await served
    const sent = responses.flatMap((response) => response.kind === 'blocks' ? response.blocks : [])
    expect(sent).toEqual(history.slice(known).map(({ bytes }) => Uint8Array.from(bytes)))
    expect(responses.at(-1)).toEqual({ kind: 'end' })
  }
)
