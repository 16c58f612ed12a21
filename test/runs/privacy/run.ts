/**
 * Requests every block of private content from the gateway and the public IPFS node of a real daemon, after each
 * operation that must not publish it. It runs in a network namespace with only a loopback interface.
 *
 * `--blocks N` sets the size of the content. `--previous FILE` names the ipfs-cluster-service of version 0.2.0, and adds
 * the upgrade from it.
 */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { networkInterfaces } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess, editConfig } from '../../processes.ts'
import { servedByBitswap, servedByGateway } from './outsider.ts'

const { values } = parseArgs({
  options: { blocks: { type: 'string', default: '10000' }, previous: { type: 'string' }, inside: { type: 'boolean' } }
})
if (values.inside !== true) {
  const command = ['--net', 'sh', '-c', 'ip link set lo up && exec "$@" --inside', 'sh', ...process.argv]
  process.exit(spawnSync('unshare', command, { stdio: 'inherit' }).status ?? 1)
}
if (Object.keys(networkInterfaces()).join() !== 'lo') throw new Error('this namespace may have a route to the outside')

const gateway = 'http://127.0.0.1:8090'
const env = { CLUSTER_GATEWAY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/8090', CLUSTER_GATEWAY_CLIENTRATE: '0' }

interface Content {
  readonly root: string
  readonly cids: readonly CID[]
}

async function ctl (peer: PeerProcess, ...args: string[]): Promise<void> {
  const { code, stderr } = await peer.ctl(...args)
  if (code !== 0) throw new Error(`${args.join(' ')}: ${stderr}`)
}

async function add (peer: PeerProcess): Promise<Content> {
  const leaves = Array.from({ length: Number(values.blocks) }, () => randomBytes(64))
  const body = new FormData()
  body.append('file', new Blob([Buffer.concat(leaves)]), 'file')
  const added = await fetch(`${peer.base}/add?chunker=size-64&cid-version=1`, { method: 'POST', body })
  const { cid: root } = JSON.parse((await added.text()).trim().split('\n').at(-1) ?? '') as { cid: string }
  const cids = await Promise.all(leaves.map(async (leaf) => CID.createV1(raw.code, await sha256.digest(leaf))))
  return { root, cids: [CID.parse(root), ...cids] }
}

/** Checks that each listener serves all blocks or none. A leak fails at once, but indexing may take a while. */
async function check (peer: PeerProcess, step: string, { cids }: Content, expected: { http: boolean, p2p: boolean }) {
  const { ipfs } = await (await fetch(`${peer.base}/id`)).json() as { ipfs: { addresses: string[] } }
  const address = ipfs.addresses.find((each) => /^\/ip4\/127\.0\.0\.1\/tcp\/\d+\/p2p\//.test(each)) ?? ''
  const wanted = [expected.http, expected.p2p].map((isServed) => isServed ? cids.length : 0)
  for (const deadline = Date.now() + 120_000;; await sleep(200)) {
    const served = [await servedByGateway(gateway, cids), await servedByBitswap(address, cids)]
    const line = `${step}: of ${cids.length} blocks, the gateway served ${served[0]} and Bitswap ${served[1]}`
    if (served.join() === wanted.join()) return void process.stdout.write(`${line}\n`)
    if (served.some((count, at) => count > (wanted[at] ?? 0)) || Date.now() > deadline) throw new Error(line)
  }
}

const [none, all] = [{ http: false, p2p: false }, { http: true, p2p: true }]

async function operations (peer: PeerProcess): Promise<void> {
  await editConfig(peer, 'ipfs_connector.helia', { network: 'public' })
  await peer.start()
  const [first, second] = [await add(peer), await add(peer)]
  await check(peer, 'add', first, none)
  await ctl(peer, 'share', first.root)
  await check(peer, 'share', first, all)
  await ctl(peer, 'pin', 'update', first.root, second.root)
  await check(peer, 'pin update, new version', second, none)
  await ctl(peer, 'unshare', first.root)
  await check(peer, 'unshare', first, none)
  await ctl(peer, 'share', first.root)
  await ctl(peer, 'pin', 'rm', first.root)
  await check(peer, 'share, pin rm', first, none)
  await ctl(peer, 'pin', 'restore', first.root)
  await check(peer, 'pin restore', first, none)
}

async function upgrade (peer: PeerProcess, settings: { program?: string | undefined }): Promise<void> {
  const init = [settings.program ?? '', 'init', '--force', '--consensus', 'crdt', '--ipfs', 'helia']
  if (spawnSync(process.execPath, init, { env: { ...process.env, ...peer.env } }).status !== 0) throw new Error('init')
  await editConfig(peer, 'ipfs_connector.helia', { network: 'public' })
  await peer.start()
  const [kept, removed] = [await add(peer), await add(peer)]
  await ctl(peer, 'pin', 'rm', removed.root)
  await peer.stop()
  settings.program = undefined
  await peer.start()
  await check(peer, 'upgrade of a public peer, pinned', kept, { http: false, p2p: true })
  await check(peer, 'upgrade of a public peer, unpinned', removed, none)
  await peer.stop()
  await editConfig(peer, 'ipfs_connector.helia', { serve: 'shared' })
  await peer.start()
  await check(peer, 'upgrade, serve: "shared"', kept, none)
}

for (const program of new Set([undefined, values.previous])) {
  const settings = { name: 'privacy', secret: 'ab'.repeat(32), ipfs: 'helia' as const, env, program }
  const peer = await createPeerProcess(settings)
  try {
    await (program === undefined ? operations(peer) : upgrade(peer, settings))
  } finally {
    await peer.stop()
    await peer.remove()
  }
}
