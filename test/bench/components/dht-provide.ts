/**
 * Compares the CPU time per CID of the announcer and of the library's `provide`. The DHT consists of js-libp2p servers
 * on loopback, in a child process. Usage: node test/bench/components/dht-provide.ts [CIDs] [servers]
 */
import { multiaddr } from '@multiformats/multiaddr'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { DhtClient } from '../../../node/ipfs/dht/dht-client.ts'
import { silentLogger, systemClock } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { Announcer } from '../../../src/features/sharing/announcer.ts'
import { testCid } from '../../contract/values.ts'
import { startDhtNode } from '../../node/ipfs/dht-node.ts'

const [cidCount = 2000, serverCount = 40] = process.argv.slice(2).map(Number)
const libraryCount = 10

async function serve (): Promise<void> {
  const addresses = []
  for (let started = 0; started < serverCount; started++) {
    const server = await startDhtNode('server')
    for (const address of addresses) await server.dial(address)
    addresses.push(...server.getMultiaddrs())
  }
  process.once('disconnect', () => process.exit())
  process.send?.(addresses.map(String))
}

async function measure (title: string, count: number, work: () => Promise<void>): Promise<void> {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  process.stdout.write(`${title}: ${((user + system) / 1000 / count).toFixed(2)} ms of CPU per CID (${count} CIDs)\n`)
}

async function compare (): Promise<void> {
  const child = fork(import.meta.filename, process.argv.slice(2))
  const [addresses] = await once(child, 'message') as [string[]]
  const node = await startDhtNode('client')
  for (const address of addresses) await node.dial(multiaddr(address))
  await node.contentRouting.provide(testCid(0))
  await measure('library', libraryCount, async () => {
    for (let number = 1; number <= libraryCount; number++) await node.contentRouting.provide(testCid(number))
  })
  const announcer = new Announcer({
    candidates: async function* () {
      yield Array.from({ length: cidCount }, (_, number) => testCid(number))
    },
    holds: async () => true,
    network: new DhtClient(node),
    addresses: () => node.getMultiaddrs(),
    store: new MemoryStore(),
    clock: systemClock,
    log: silentLogger.forComponent('announcer')
  })
  await measure('announcer', cidCount, async () => {
    await announcer.start()
    while ((await announcer.counts()).announced < cidCount) await sleep(1000)
  })
  await announcer.stop()
  await node.stop()
  child.disconnect()
}

await (process.send === undefined ? compare() : serve())
