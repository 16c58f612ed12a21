/**
 * Measures the edits of a customer with a large folder, and the daily sample of many customers, on one daemon. Needs
 * Linux.
 *
 * node test/bench/components/accounts.ts [ENTRIES] [CUSTOMERS]
 */
import { randomBytes } from 'node:crypto'
import { ClusterClient } from '../../../src/api/client.ts'
import { createPeerProcess } from '../../processes.ts'
import { cpuTime, untilIdle } from '../process/proc.ts'

const [entries = 100_000, customers = 10_000] = process.argv.slice(2).map(Number)
const [name, rounds] = ['users/ana/photos', 4]

const peer = await createPeerProcess({
  name: 'server',
  secret: randomBytes(32).toString('hex'),
  ipfs: 'helia',
  env: { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'root:password' }
})

/** Prints the mean time of some work, and the CPU time that it costs the server. */
async function measure (label: string, count: number, work: (round: number) => Promise<unknown>): Promise<void> {
  await untilIdle(peer.pid())
  const [start, startCpu] = [performance.now(), cpuTime(peer.pid())]
  for (let round = 0; round < count; round++) await work(round)
  const time = (performance.now() - start) / count
  await untilIdle(peer.pid())
  const cpu = 1000 * (cpuTime(peer.pid()) - startCpu) / count
  console.log(`${label}: ${time.toFixed(0)} ms, and ${cpu.toFixed(0)} ms of CPU time on the server`)
}

try {
  await peer.start()
  const admin = new ClusterClient({ url: peer.base, credentials: { user: 'root', password: 'password' } })
  const { token } = await admin.tokens.create({ owner: 'ana', scopes: ['publish'], maxBytes: 1e10 })
  const { names, account } = new ClusterClient({ url: peer.base, credentials: { token } })
  const file = (path: string) => ({ kind: 'file', path, content: randomBytes(100) }) as const
  // The 100 subfolders count as entries too, and the edits add some.
  const files = Array.from({ length: entries - 100 - 2 * rounds }, (_, at) => file(`${at % 100}/${at}`))
  await measure(`upload of ${entries} entries`, 1, async () => await names.publish(name, files))
  for (
    const [label, editOf] of [
      ['add a file', (at: number) => ({ entries: [file(`${at}/new`)] })],
      ['rename a file', (at: number) => ({ move: [{ from: `${at}/new`, to: `${at}/renamed` }] })],
      ['remove a file', (at: number) => ({ remove: [`${at}/renamed`] })]
    ] as const
  ) {
    const before = (await account.get()).bytes
    await measure(label, rounds, async (at) => await names.publish(name, { kind: 'edit', entries: [], ...editOf(at) }))
    console.log(`  each adds ${((await account.get()).bytes - before) / rounds} bytes to the usage`)
  }
  await measure(
    'add a file as an admin, without a quota',
    rounds,
    async (at) => await admin.names.publish(name, { kind: 'edit', entries: [file(`${at}/new`)] })
  )

  for (let owner = 0; owner < customers; owner += 20) {
    await Promise.all(
      Array.from({ length: 20 }, async (_, at) => await admin.names.publish(`users/${owner + at}/a`, `${owner + at}`))
    )
  }
  // This route computes the usage of all customers in the same way as the daily sample does.
  await measure(`usage of ${customers} customers`, 3, async () => await admin.json.request('GET', '/customers'))
} finally {
  await peer.stop()
  await peer.remove()
}
