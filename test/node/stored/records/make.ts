/**
 * Archives the folders that `manifest.ts` describes. A released version writes all of them. The script needs kubo. Two
 * servers have `network: "public"`, so it runs only in a network namespace that has nothing but loopback.
 *
 * Usage: unshare --net sh -c 'ip link set lo up && node test/node/stored/records/make.ts VERSION PATH/TO/dist'
 */
import { cp, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createKubo } from '../../../interop/programs.ts'
import { eventually } from '../../../runs/raft/processes.ts'
import { pack } from '../archives.ts'
import { anyPort, apiPorts } from '../content.ts'
import { requireLoopbackOnly } from '../public-network.ts'
import { loadRelease } from '../release.ts'
import { writeHome } from './make-home.ts'
import { writeIpns } from './make-ipns.ts'
import { writeKuboDamage } from './make-kubo.ts'
import { writeCrdtReplays, writeRaftReplay } from './make-replays.ts'
import { gracePeriod, type Manifest } from './manifest.ts'
import { storeOf } from './store-of.ts'

requireLoopbackOnly()
const kubo = await createKubo()
const release = await loadRelease((name): Record<string, string> => ({
  ...apiPorts,
  CLUSTER_PEERNAME: name,
  CLUSTER_SECRET: '60'.repeat(32),
  CLUSTER_MDNSINTERVAL: '0s',
  // The peers store each other's addresses, and dial them in the tests. No test listens on this loopback address.
  CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.40/tcp/0',
  ...name === 'with-kubo' && { CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `/ip4/127.0.0.1/tcp/${kubo.apiPort}` },
  ...name === 'clock' && { CLUSTER_REPLICATION_GRACEPERIOD: `${gracePeriod}ms` },
  ...name === 'keeper' && { CLUSTER_GATEWAY_LISTENMULTIADDRESS: anyPort },
  ...name === 'publisher' && {
    XDG_CACHE_HOME: join(release.root, 'home/.cache'),
    // `publish` caches only the files that are older than a minute.
    NODE_OPTIONS: '--import=data:text/javascript,const{now}=Date;Date.now=()=>now()+70000'
  }
}))
const { version, root } = release

/** Sets the clock of this process forward by an hour, until a server has noticed. Returns the time after the jump. */
async function writeClockJump (): Promise<number> {
  const [peer, now] = [await release.start('clock'), Date.now.bind(Date)]
  Date.now = () => now() + 3_600_000
  await eventually(async () => await storeOf(peer).has('/retention/dates-from'))
  const jumpedTo = Date.now()
  await peer.stop()
  Date.now = now
  await cp(join(root, 'clock/leveldb'), join(root, 'jumped'), { recursive: true })
  return jumpedTo
}

try {
  const jumpedTo = await writeClockJump()
  const [photo, ipns] = await Promise.all([
    writeHome(release),
    writeIpns(release),
    writeCrdtReplays(release),
    writeRaftReplay(release),
    writeKuboDamage(release, kubo)
  ])
  const manifest: Manifest = { root, jumpedTo, ipns, photo }
  await writeFile(join(root, 'manifest.json'), JSON.stringify(manifest, undefined, 2))
  const folders = ['crdt', 'raft', 'kubo', 'jumped', 'signer', 'keeper', 'publisher', 'home']
  await pack(`records-${version}`, root, [...folders, 'manifest.json'])
} finally {
  await kubo.stop()
  await rm(kubo.folder, { recursive: true })
  await release.remove()
}
