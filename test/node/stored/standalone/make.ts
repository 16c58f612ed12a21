/**
 * Archives the folders that `manifest.ts` describes. A released version writes all of them. One server has
 * `network: "public"`, so the script runs only in a network namespace that has nothing but loopback.
 *
 * Usage: unshare --net sh -c 'ip link set lo up && node test/node/stored/standalone/make.ts VERSION PATH/TO/dist'
 */
import { unixfs } from '@helia/unixfs'
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { code as raw } from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { cp, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { NodePeer } from '../../../../node/node-peer.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { collect } from '../../../contract/values.ts'
import { eventually } from '../../../runs/raft/processes.ts'
import { startMockDht } from '../../ipfs/mock-dht.ts'
import { add, directoryEntries, file } from '../add.ts'
import { pack } from '../archives.ts'
import { anyPort, apiPorts, isPinned, restUrl, smallFiles } from '../content.ts'
import { onPublicNetwork, requireLoopbackOnly } from '../public-network.ts'
import { loadRelease } from '../release.ts'
import { announcedAddress, formats, heartbeat, laterText, type Manifest } from './manifest.ts'

requireLoopbackOnly()
const { version, root, start, pinswarm, remove } = await loadRelease((name) => ({
  ...apiPorts,
  CLUSTER_PEERNAME: name,
  CLUSTER_MDNSINTERVAL: '0s',
  CLUSTER_LISTENMULTIADDRESS: anyPort,
  ...name === 'files' && { CLUSTER_HELIA_FORMAT: 'files' }
}))
const at = (...path: string[]): string => join(root, ...path)
const copy = async (from: string, to: string): Promise<void> => await cp(at(from), at(to), { recursive: true })
const rawCid = async (text: string): Promise<CID> =>
  CID.createV1(raw, await sha256.digest(new TextEncoder().encode(text)))

async function writeRollback (format: string): Promise<Manifest['cids']> {
  const older = await start(format)
  const recursive = await add(older, 'recursive', [file('recursive.txt', 'pinned recursively')])
  const direct = await (await older.helia()).blockstore.put(await rawCid('direct'), new TextEncoder().encode('direct'))
  await pinswarm(format, 'pin', 'add', '--mode', 'direct', '--name', 'direct', direct.toString())
  await eventually(async () => await isPinned(older, direct))
  await older.stop()
  await copy(format, 'copies/older')

  const newer = await start(format)
  const later = await add(newer, 'later', [file('later.txt', laterText)])
  await newer.stop()
  await rename(at(format), at('copies/newer'))

  await copy('copies/older', format)
  await copy('copies/newer/helia/blocks', `${format}/helia/blocks`)
  const restored = await start(format)
  await eventually(async () => (await pinswarm(format, 'ipfs', 'unclaimed')).includes(later.toString()))
  await restored.stop()
  await rename(at(format), at('copies/restored'))
  await rename(at('copies'), at(format))
  return { recursive: recursive.toString(), direct: direct.toString(), later: later.toString() }
}

async function writeBackup (): Promise<void> {
  const peer = await start('source')
  await add(peer, 'present', [file('present.txt', 'copied')])
  await pinswarm('source', 'pin', 'add', '--no-status', '--name', 'absent', (await rawCid('absent')).toString())
  // The server searches for the missing block for a minute.
  const outcome = await pinswarm('source', 'backup', at('backup')).catch(String)
  if (!outcome.includes('is incomplete')) throw new Error(`expected an incomplete backup: ${outcome}`)
  await peer.stop()
}

async function entriesOf (peer: NodePeer, directory: CID): Promise<readonly string[]> {
  const fs = unixfs(await peer.helia())
  // The release has its own copy of the CID class.
  const folders = await collect(fs.ls(CID.parse(directory.toString())))
  const files = await Promise.all(folders.map(async ({ cid }) => await collect(fs.ls(cid))))
  return [...folders, ...files.flat()].map(({ cid }) => cid.toString())
}

async function writeAnnouncements (): Promise<Manifest['entries']> {
  const servers = await startMockDht('127.0.0.1', 1)
  try {
    const bootstrap = servers.flatMap((server) => server.getMultiaddrs())
    const announcing = { announce: true, announceEntries: true, announceMultiaddress: [multiaddr(announcedAddress)] }
    const peer = await start('public', { configure: (config) => onPublicNetwork(config, bootstrap, announcing) })
    const directory = await add(peer, 'directory', directoryEntries())
    await pinswarm('public', 'share', directory.toString())
    await eventually(async () => {
      const { announce } = await (await fetch(`${restUrl(peer)}/sharing`)).json() as SharingInfo
      return announce?.entries?.announced === smallFiles.length + 2
    })
    const entries = await entriesOf(peer, directory)
    await peer.stop()
    // Only the database is archived, so that no test can start a public node by accident.
    await copy('public/leveldb', 'announcer')
    return entries
  } finally {
    for (const server of servers) await server.stop()
  }
}

async function writeHeartbeat (): Promise<void> {
  const peer = await start('monitored')
  await pinswarm('monitored', 'settings', 'set', `heartbeat=${heartbeat.origin}${heartbeat.path}`)
  await peer.stop()
}

try {
  const began = Date.now()
  const cids = await writeRollback('packs')
  // The CIDs are the same in both formats.
  await writeRollback('files')
  const entries = await writeAnnouncements()
  await writeHeartbeat()
  await writeBackup()
  const manifest: Manifest = { began, ended: Date.now(), cids, entries }
  await writeFile(at('manifest.json'), JSON.stringify(manifest, undefined, 2))
  const configuration = ['monitored/service.json', 'monitored/identity.json']
  await pack(`standalone-${version}`, root, [...formats, 'backup', 'announcer', ...configuration, 'manifest.json'])
} finally {
  await remove()
}
