/**
 * `npm run bench -- --costs`: measures this machine's baseline cost of a signature, a hash, an fsync and a round trip.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { CID } from 'multiformats/cid'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, open, rm } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { decodePin, encodePin } from '../../../src/model/pin/pin-proto.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { Connection } from '../load/connection.ts'
import { freshCid, quantile } from '../load/load.ts'

export interface Cost {
  readonly what: string
  readonly p50: number
  readonly p99: number
}

/**
 * Calls `run` `times` times and returns the p50 and p99 durations in microseconds. Warms up with `times / 10` calls
 * first.
 */
async function timed (what: string, times: number, run: (index: number) => unknown): Promise<Cost> {
  for (let index = 0; index < times / 10; index++) await run(index)
  const all: number[] = []
  for (let index = 0; index < times; index++) {
    const start = performance.now()
    const pending = run(index)
    if (pending instanceof Promise) await pending
    all.push((performance.now() - start) * 1000)
  }
  return { what, p50: quantile(all, 0.5), p99: quantile(all, 0.99) }
}

async function cpuCosts (): Promise<readonly Cost[]> {
  const key = await generateKeyPair('Ed25519')
  const message = randomBytes(300)
  const signature = await key.sign(message)
  const pin = pinWith(CID.parse(freshCid()), { name: 'bench', replicationFactorMin: -1, replicationFactorMax: -1 })
  const bytes = encodePin(pin)
  const block = randomBytes(1 << 18)
  return [
    await timed('Ed25519 signing of 300 bytes', 2000, () => key.sign(message)),
    await timed('Ed25519 verification of 300 bytes', 2000, () => key.publicKey.verify(message, signature)),
    await timed('SHA-256 of 300 bytes', 5000, () => createHash('sha256').update(message).digest()),
    await timed('SHA-256 of 256 KiB', 500, () => createHash('sha256').update(block).digest()),
    await timed('protobuf encoding of a pin', 5000, () => encodePin(pin)),
    await timed('protobuf decoding of a pin', 5000, () => decodePin(bytes))
  ]
}

async function diskCosts (folder: string): Promise<readonly Cost[]> {
  const file = await open(join(folder, 'appended'), 'a')
  const record = randomBytes(4096)
  const append = async (): Promise<void> => {
    await file.write(record)
    await file.datasync()
  }
  const costs = [await timed('4 KiB append with fdatasync', 500, append)]
  await file.close()
  for (const sync of [false, true]) {
    const store = await openLevelStore(join(folder, `store-${sync}`), { sync })
    const batch = async (index: number): Promise<void> => {
      await store.batch(
        [1, 2, 3].map((part) => ({ type: 'put', key: `key-${part}-${index}`, value: record.subarray(0, 400) }))
      )
    }
    costs.push(await timed(`LevelDB batch of 3 writes${sync ? ', synced' : ', not synced'}`, sync ? 500 : 5000, batch))
    if (!sync) costs.push(await timed('LevelDB lookup', 5000, async (index) => await store.get(`key-1-${index}`)))
    await store.close()
  }
  return costs
}

/** Starts a no-op server that responds to every request with HTTP 204. */
export function serveNothing (listening: (port: number) => void): void {
  const server = createServer((socket) => {
    socket.setNoDelay(true).on('data', () => {
      socket.write('HTTP/1.1 204 No Content\r\n\r\n')
    })
  })
  server.listen(0, '127.0.0.1', () => {
    listening((server.address() as AddressInfo).port)
  })
}

async function networkCosts (): Promise<readonly Cost[]> {
  const worker = new Worker(
    `import(${
      JSON.stringify(import.meta.url)
    }).then(({ serveNothing }) => serveNothing((port) => require('node:worker_threads').parentPort.postMessage(port)))`,
    { eval: true }
  )
  const [port] = await once(worker, 'message') as [number]
  const connection = await Connection.open(`http://127.0.0.1:${port}`)
  try {
    return [
      await timed('loopback round trip to another thread', 5000, async () => {
        await connection.request('GET', '/')
      })
    ]
  } finally {
    connection.close()
    await worker.terminate()
  }
}

/** Runs all measurements and returns the lines to print, in µs. */
export async function costLines (): Promise<readonly string[]> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-costs-'))
  try {
    const costs = [...await cpuCosts(), ...await diskCosts(folder), ...await networkCosts()]
    return costs.map(({ what, p50, p99 }) =>
      `${what.padEnd(44)} p50 ${p50.toFixed(1).padStart(8)} µs   p99 ${p99.toFixed(1).padStart(8)} µs`
    )
  } finally {
    await rm(folder, { recursive: true })
  }
}
