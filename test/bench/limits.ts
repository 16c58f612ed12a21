/** Measures the bandwidth limits with three daemons. With `--lowest`, uses 100 kB/s instead of 1 MB/s. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { createPeerProcess, type PeerProcess, run } from '../processes.ts'

const secret = randomBytes(32).toString('hex')
const peers: PeerProcess[] = []

async function start (env: NodeJS.ProcessEnv): Promise<PeerProcess> {
  // The short pin timeout exposes a wait that does not count as progress.
  const peer = await createPeerProcess({
    name: `peer${peers.length}`,
    secret,
    ipfs: 'helia',
    env: { CLUSTER_HELIA_PINTIMEOUT: '5s', ...env }
  })
  peers.push(peer)
  await peer.start()
  return peer
}

async function pinswarm ({ folder }: PeerProcess, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run('pinswarm', ['-c', folder, ...args])
  if (code !== 0) throw new Error(stderr)
  return stdout.toString().trim()
}

const get = async <T>({ base }: PeerProcess, path: string): Promise<T> => await (await fetch(base + path)).json() as T

/** Adds a random file in blocks of 1 MiB, and waits for all its copies. */
async function add (peer: PeerProcess, megabytes: number, query: string): Promise<string> {
  const body = new FormData()
  body.set('file', new Blob([randomBytes(megabytes * 1e6)]))
  const response = await fetch(`${peer.base}/add?chunker=size-1048576&raw-leaves=true&${query}`, {
    method: 'POST',
    body
  })
  const { cid } = await response.json() as { cid: string }
  for (;; await sleep(300)) {
    const info = await get<{ peer_map: Record<string, { status: string, error: string }> }>(peer, `/pins/${cid}`)
    const copies = Object.values(info.peer_map)
    for (const { status, error } of copies) if (status === 'pin_error') throw new Error(error)
    if (copies.every(({ status }) => status === 'pinned' || status === 'remote')) return cid
  }
}

async function measure (name: string, megabytes: number, work: () => Promise<unknown>): Promise<void> {
  const before = performance.now()
  await work()
  const seconds = (performance.now() - before) / 1000
  process.stdout.write(
    `${name}: ${megabytes} MB in ${seconds.toFixed(1)} s, ${(megabytes / seconds).toFixed(3)} MB/s\n`
  )
}

try {
  const limited = await start({ CLUSTER_GATEWAY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0' })
  const { id, addresses } = await get<{ id: string, addresses: string[] }>(limited, '/id')
  const joining = { CLUSTER_PEERADDRESSES: addresses.find((address) => !address.includes('/ws')) }
  const [one, two] = [await start(joining), await start(joining)]
  for (const peer of peers) {
    while ((await get<unknown[]>(peer, '/monitor/metrics/freespace')).length < 3) await sleep(500)
  }
  const set = async (up: string, down: string) =>
    await pinswarm(limited, 'settings', 'set', `upload-limit=${up}`, `download-limit=${down}`)
  const only = (holder: string): string => `replication-min=1&replication-max=1&user-allocations=${holder}`
  const toOne = only((await get<{ id: string }>(one, '/id')).id)
  const toTwo = only((await get<{ id: string }>(two, '/id')).id)
  const fromBoth = async (megabytes: number, query: string) =>
    await Promise.all([add(one, megabytes, query), add(two, megabytes, query)])
  const toBoth = async (megabytes: number, local: boolean) =>
    await Promise.all([toOne, toTwo].map(async (to) => await add(limited, megabytes, `${to}&local=${local}`)))
  const isLowest = process.argv.includes('--lowest')
  const [rate, size] = isLowest ? ['100kB/s', 5] : ['1MB/s', 15]

  // Warm up, so that no measurement includes the first exchange of pins.
  await toBoth(2, true)
  await set(rate, 'off')
  await measure('upload, fetched by two peers', 2 * size, async () => await toBoth(size, true))
  await measure('upload, add to two peers', 2 * size, async () => await toBoth(size, false))
  const link = await pinswarm(limited, 'share', await add(limited, size, only(id)))
  await measure('upload, gateway', size, async () => await (await fetch(link)).bytes())
  await set('off', rate)
  await measure('download, add from two peers', 2 * size, async () => await fromBoth(size, only(id)))
  await measure(
    'download, fetched from two peers',
    2 * size,
    async () => await fromBoth(size, `${only(id)}&local=true`)
  )
  await set(rate, rate)
  await measure(
    'both, turned off after 10 s',
    120,
    async () =>
      await Promise.all([
        toBoth(30, true),
        fromBoth(30, `${only(id)}&local=true`),
        sleep(10_000).then(async () => await set('off', 'off'))
      ])
  )
} finally {
  for (const peer of peers) {
    await peer.stop()
    await peer.remove()
  }
}
