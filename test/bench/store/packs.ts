/**
 * Measures a daemon with a large pack store: the rebuild of its index, a start after `kill -9` and garbage collection.
 * Then measures how much a collection reads of content that was added with the default options. Linux only.
 *
 * node test/bench/store/packs.ts [--blocks 8000000] [--pins 1000] [--add MIB]
 */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { randomBytes } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { packHeader } from '../../../node/ipfs/packs/records.ts'
import { carBlock } from '../../../src/ipfs/dag/car-writer.ts'
import type { PeerProcess } from '../../processes.ts'
import { add, call, isPinned, TestFile } from '../content/client.ts'
import { bytesRead, untilIdle } from '../process/proc.ts'
import { announcedSize, createDaemon, measure, startPeer, until } from './daemon.ts'
import { cidOf, maxLinks, writePins } from './fill.ts'

const { values: flags } = parseArgs({
  options: {
    blocks: { type: 'string', default: '8000000' },
    pins: { type: 'string', default: '1000' },
    add: { type: 'string', default: '2048' }
  }
})
const leafSize = 256
const packSize = 64 << 20

const record = (figure: string, value: number): void => console.log(`${figure}: ${Number(value.toPrecision(3))}`)

/** Writes packs directly to the store of a stopped peer, and pins their content. Returns the bytes of their blocks. */
async function fill ({ folder }: PeerProcess, pins: number, leavesPerPin: number): Promise<number> {
  const records: Uint8Array[] = []
  let [total, written] = [0, 0]
  const seal = (): void => {
    const path = join(folder, 'helia/blocks/packs', `${randomBytes(8).toString('hex')}.car`)
    writeFileSync(path, Buffer.concat([packHeader, ...records.splice(0)]))
    written = total
  }
  const put = (codec: number, bytes: Uint8Array): CID => {
    const cid = cidOf(codec, bytes)
    records.push(carBlock({ cid, bytes }))
    if ((total += bytes.length) - written >= packSize) seal()
    return cid
  }
  const roots = Array.from({ length: pins }, () => {
    const cids = Array.from({ length: leavesPerPin }, () => put(raw.code, Buffer.from(String(total).padEnd(leafSize))))
    while (cids.length > 1) {
      cids.push(put(dagPb.code, dagPb.encode({ Links: cids.splice(0, maxLinks).map((Hash) => ({ Hash })) })))
    }
    return cids[0] as CID
  })
  seal()
  rmSync(join(folder, 'leveldb'), { recursive: true })
  await writePins(folder, join(folder, 'helia/records'), roots)
  return total
}

async function collectNothing ({ base }: PeerProcess): Promise<void> {
  const report = JSON.stringify(await call('POST', `${base}/ipfs/gc?local=true`))
  if (/bafk|"error":"[^"]/.test(report)) throw new Error(`the collection was not empty: ${report.slice(0, 500)}`)
}

async function manyBlocks (peer: PeerProcess): Promise<void> {
  await peer.stop()
  const bytes = await fill(peer, Number(flags.pins), Math.ceil(Number(flags.blocks) / Number(flags.pins)))
  await peer.start()
  await measure({ peer, record }, 'rebuild', async () => {
    await until(peer, async () => await announcedSize(peer) === bytes)
  })
  for (let round = 0; round < 3; round++) {
    await peer.stop('SIGKILL')
    const { time, cpu } = await startPeer(peer)
    if (await announcedSize(peer) !== bytes) throw new Error('the size is not exact')
    record('ready after kill -9: time, s', time)
    record('ready after kill -9: CPU time, s', cpu)
  }
  await measure({ peer, record }, 'checks in the background', async () => await untilIdle(peer.pid()))
  await measure({ peer, record }, 'garbage collection', async () => await collectNothing(peer))
}

async function defaultContent (peer: PeerProcess): Promise<void> {
  const file = new TestFile(Number(flags.add))
  const [cid = ''] = await add(peer.base, '', [file.chunks()])
  await until(peer, async () => await isPinned(peer.base, cid))
  await peer.stop()
  await peer.start()
  await untilIdle(peer.pid())
  const before = bytesRead(peer.pid())
  await collectNothing(peer)
  record('default content that a collection reads, %', 100 * (bytesRead(peer.pid()) - before) / file.size)
}

for (const phase of [manyBlocks, defaultContent]) {
  const peer = await createDaemon('packs')
  try {
    await startPeer(peer)
    await phase(peer)
  } finally {
    await peer.stop()
    await peer.remove()
  }
}
