/**
 * Measures a daemon with a large pack store: a start after `kill -9` and garbage collection.
 * Then measures how much a collection reads of content that was added with the default options. Linux only.
 *
 * node test/bench/store/packs.ts [--blocks 8000000] [--pins 1000] [--add MIB]
 */
import { parseArgs } from 'node:util'
import type { PeerProcess } from '../../processes.ts'
import { add, isPinned, TestFile } from '../content/client.ts'
import { bytesRead, untilIdle } from '../process/proc.ts'
import { announcedSize, createDaemon, measure, startPeer, until } from './daemon.ts'
import { fillPacks } from './fill-packs.ts'

const { values: flags } = parseArgs({
  options: {
    blocks: { type: 'string', default: '8000000' },
    pins: { type: 'string', default: '1000' },
    add: { type: 'string', default: '2048' }
  }
})

const record = (figure: string, value: number): void => console.log(`${figure}: ${Number(value.toPrecision(3))}`)

async function collectNothing ({ base }: PeerProcess): Promise<void> {
  const report = await (await fetch(`${base}/ipfs/gc?local=true`, { method: 'POST' })).text()
  if (!report.includes('peer_map') || /bafk|"error":"[^"]/.test(report)) {
    throw new Error(`the collection was not empty: ${report.slice(0, 500)}`)
  }
}

async function manyBlocks (peer: PeerProcess): Promise<void> {
  await peer.stop()
  const bytes = await fillPacks(peer.folder, Number(flags.pins), Math.ceil(Number(flags.blocks) / Number(flags.pins)))
  await startPeer(peer)
  for (let round = 0; round < 3; round++) {
    await peer.stop('SIGKILL')
    const { time, cpu } = await startPeer(peer)
    if (await announcedSize(peer) !== bytes) throw new Error('the size is not exact')
    record('ready after kill -9: time, s', time)
    record('ready after kill -9: CPU time, s', cpu)
  }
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

for (const phase of [defaultContent, manyBlocks]) {
  const peer = await createDaemon('packs')
  try {
    await startPeer(peer)
    await phase(peer)
  } finally {
    await peer.stop()
    await peer.remove()
  }
}
