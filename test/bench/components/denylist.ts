/**
 * Measures the gateway of one daemon without and with a long denylist. Needs Linux.
 *
 * node test/bench/components/denylist.ts [RULES]
 */
import { base58btc } from 'multiformats/bases/base58'
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClusterClient } from '../../../src/api/client.ts'
import { createPeerProcess } from '../../processes.ts'
import { cpuTime, untilIdle } from '../process/proc.ts'

const [rules = 1_000_000] = process.argv.slice(2).map(Number)
const env = { CLUSTER_GATEWAY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0', CLUSTER_GATEWAY_CLIENTRATE: '1000000' }
const peer = await createPeerProcess({ name: 'server', secret: randomBytes(32).toString('hex'), ipfs: 'helia', env })

async function download (url: string, count: number): Promise<void> {
  for (let round = 0; round < count; round++) {
    const response = await fetch(url)
    if (!response.ok) throw new Error(`${url}: ${response.status}`)
    for await (const _ of response.body ?? []);
  }
}

async function report (label: string, base: string): Promise<void> {
  await untilIdle(peer.pid())
  const memory = /VmRSS:\s*(\d+)/.exec(await readFile(`/proc/${peer.pid()}/status`, 'utf8'))?.[1]
  console.log(`${label}: ${(Number(memory) / 1000).toFixed(0)} MB`)
  for (const [path, count] of [['a/small', 3000], ['large', 10]] as const) {
    await download(`${base}/${path}`, count)
    const start = performance.now()
    await download(`${base}/${path}`, count)
    console.log(`  ${path}: ${((performance.now() - start) / count).toFixed(2)} ms`)
  }
}

try {
  await peer.start()
  const client = new ClusterClient({ url: peer.base })
  const files = [['a/small', 2000], ['large', 1e8]] as const
  const entries = files.map(([path, size]) => ({ kind: 'file', path, content: randomBytes(size) }) as const)
  await client.names.publish('site', entries, { share: true })
  const baseOf = async (): Promise<string> =>
    `${(await client.json.request('GET', '/sharing') as { url: string }).url}/name/site`
  await peer.stop()
  await peer.start()
  await report('without a list', await baseOf())

  // As in published lists, the rules are hashed, half of them in the earlier form.
  const rule = (at: number): string =>
    at % 2 === 0 ? randomBytes(32).toString('hex') : base58btc.baseEncode(Uint8Array.of(0x12, 32, ...randomBytes(32)))
  await peer.stop()
  await mkdir(join(peer.folder, 'denylists'))
  await writeFile(
    join(peer.folder, 'denylists/long.deny'),
    Array.from({ length: rules }, (_, at) => `//${rule(at)}\n`).join('')
  )
  await peer.start()
  const start = cpuTime(peer.pid())
  await download(`${await baseOf()}/a/small`, 1)
  console.log(`reading the list: ${(cpuTime(peer.pid()) - start).toFixed(1)} s of CPU time`)
  await report(`with ${rules} rules`, await baseOf())
} finally {
  await peer.stop()
  await peer.remove()
}
