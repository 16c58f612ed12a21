/**
 * Archives the folders that `manifest.ts` describes. A released version writes all of them.
 *
 * Usage: node test/node/stored/cluster/make.ts VERSION PATH/TO/THAT/VERSION/dist
 */
import { CID } from 'multiformats/cid'
import { code as raw } from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { NodePeer } from '../../../../node/node-peer.ts'
import type { ClusterClient } from '../../../../src/api/client.ts'
import { collect } from '../../../contract/values.ts'
import { freePort } from '../../../ports.ts'
import { eventually } from '../../../runs/raft/processes.ts'
import { add, directoryEntries, file } from '../add.ts'
import { pack } from '../archives.ts'
import { anyPort, apiPorts, isPinned, largeText, restUrl, unpinnedText } from '../content.ts'
import { loadRelease } from '../release.ts'
import {
  day,
  editions,
  hour,
  lifetime,
  linkedPath,
  login,
  type Manifest,
  quota,
  retention,
  uploadText
} from './manifest.ts'

const expires = `${lifetime / day}d`
const swarmPort = await freePort()

const environmentOf = (name: string): Record<string, string> => ({
  ...apiPorts,
  CLUSTER_PEERNAME: name,
  CLUSTER_MDNSINTERVAL: '0s',
  // The peers store each other's addresses, and dial them in the tests. No test listens on this loopback address.
  CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.40/tcp/${name === 'manager' ? swarmPort : 0}`,
  ...name === 'manager' && {
    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: `${login.user}:${login.password}`,
    CLUSTER_GATEWAY_LISTENMULTIADDRESS: anyPort
  }
})

const release = await loadRelease(environmentOf)
const { version, root, start, pinswarm } = release

const clientOf = (peer: NodePeer, token?: string): ClusterClient =>
  new release.ClusterClient({ url: restUrl(peer), credentials: token === undefined ? login : { token } })

async function writeDisks (): Promise<Pick<Manifest, 'garbage'>> {
  const onFirst = await start('two-disks')
  const directory = await add(onFirst, 'directory', directoryEntries())
  // Remove the pin early. A peer that stops right after a removal repeats it at its next start, which would hide a lost
  // bin from the tests.
  await onFirst.unpin(await add(onFirst, 'unpinned', [file('unpinned.txt', unpinnedText)]))
  await pinswarm('two-disks', 'service', 'store', 'disk', 'add', join(root, 'second-disk'))
  await onFirst.stop()

  // The store fills one disk before it uses the next, so the first one is missing while the second gets its content.
  const [first, unmounted] = [join(root, 'two-disks/helia/blocks/packs'), join(root, 'unmounted')]
  await rename(first, unmounted)
  const onSecond = await start('two-disks')
  await add(onSecond, 'large', [file('large.txt', largeText)])
  await onSecond.stop()
  await rename(unmounted, first)

  const onBoth = await start('two-disks')
  await eventually(async () => await isPinned(onBoth, directory))
  const helia = await onBoth.helia()
  const bytes = new TextEncoder().encode('garbage')
  const garbage = await helia.blockstore.put(CID.createV1(raw, await sha256.digest(bytes)), bytes)
  await onBoth.stop()
  return { garbage: garbage.toString() }
}

async function writeNames ({ names }: NodePeer): Promise<Pick<Manifest, 'handbook' | 'retired'>> {
  for (const text of editions) await names.publish('handbook', [new File([text], 'page.txt')], retention)
  const handbook = await names.get('handbook')
  if (handbook === undefined) throw new Error('the name was not published')
  const { version: retired } = await names.publish('retired', 'no longer published')
  await names.remove('retired')
  return { handbook, retired }
}

async function writeTokens (manager: NodePeer): Promise<Manifest['tokens']> {
  const create = async (line: string): Promise<string> =>
    await pinswarm('manager', 'token', 'create', ...line.split(' '))
  const tokens = {
    upload: await create(`ana --scope publish --max-bytes ${quota} --expires ${expires}`),
    exhausted: await create(`ben --scope publish --max-bytes ${quota}`),
    revokedUpload: await create(`revoked --scope publish --max-bytes ${quota}`),
    scoped: await create('cai --scope read,pin --name-prefix cai/ --max-pins 1'),
    revokedScoped: await create('revoked --scope read')
  }
  await clientOf(manager, tokens.upload).names.publish('users/ana/first', uploadText)
  const { names } = clientOf(manager, tokens.exhausted)
  for (let count = 0; count < 4; count++) {
    await names.publish('users/ben/file', uploadText)
    await names.remove('users/ben/file')
  }
  for (const { id, owner } of await clientOf(manager).tokens.list()) {
    if (owner === 'revoked') await pinswarm('manager', 'token', 'revoke', id)
  }
  return tokens
}

/** Starts a new server that joins with a new invitation for this number of machines. */
async function admit (name: string, uses: number): Promise<{ readonly peer: NodePeer, readonly invitation: string }> {
  const [invitation] = /eyJ\S+/.exec(await pinswarm('manager', 'invite', '--uses', `${uses}`, '--expires', expires))
    ?? []
  if (invitation === undefined) throw new Error('`invite` printed no invitation')
  await pinswarm(name, 'service', 'join', '--yes', invitation)
  const peer = await start(name)
  await eventually(async () => (await collect(peer.pins())).length > 0)
  return { peer, invitation }
}

async function writeCluster (): Promise<Omit<Manifest, 'time' | 'root' | 'garbage'>> {
  const manager = await start('manager')
  await pinswarm('manager', 'peers', 'manage', '--yes')
  const directory = await add(manager, 'directory', directoryEntries())
  await pinswarm('manager', 'backup', join(root, 'backup'))
  await add(manager, 'large', [file('large.txt', largeText)])
  const names = await writeNames(manager)
  await pinswarm('manager', 'backup', join(root, 'backup'))
  const tokens = await writeTokens(manager)

  const { links } = clientOf(manager)
  const cid = directory.toString()
  const active = await links.create({ cid, path: linkedPath, label: 'active' })
  const expiring = await links.create({ cid, label: 'expiring', expiresIn: lifetime / 1000 })
  const revoked = await links.create({ cid, label: 'revoked' })

  const { peer: member, invitation } = await admit('member', 2)
  await (await admit('revoked', 1)).peer.stop()
  await pinswarm('manager', 'peers', 'rm', '--revoke', '--yes', 'revoked')
  await eventually(async () => (await pinswarm('member', 'peers', 'mode')).includes('closed'))
  await eventually(async () => (await collect(clientOf(member).links.list())).length === 3)
  await eventually(async () => await isPinned(member, directory))
  await member.stop()
  await links.revoke(revoked.id)
  await manager.stop()
  const paths = { active: active.urlPath, expiring: expiring.urlPath, revoked: revoked.urlPath }
  return { ...names, tokens, links: paths, invitation }
}

try {
  const began = Date.now()
  const manifest: Manifest = { ...await writeDisks(), ...await writeCluster(), root, time: Date.now() }
  // The test of the daily limit sets its clock to `time`, and must stay within the day of the uploads.
  if (Math.floor(began / day) !== Math.floor((manifest.time + hour) / day)) {
    throw new Error('midnight UTC is less than an hour away. Run this script after it')
  }
  await writeFile(join(root, 'manifest.json'), JSON.stringify(manifest, undefined, 2))
  await pack(`cluster-${version}`, root)
} finally {
  await release.remove()
}
