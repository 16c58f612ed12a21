/** A new pinswarm peer fetches all content from holders that it reaches only through slow links. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '../../ports.ts'
import type { PeerProcess } from '../../processes.ts'
import { add, call, isPinned, TestFile, until } from './client.ts'
import type { Link } from './link.ts'
import { bytesPerSecond, openLink } from './link.ts'
import type { ContentSettings, Peers, RecordFigure } from './peers.ts'

const smallPinSize = 4096
/** The measurement starts when the links have carried this many bytes, which is more than the handshakes need. */
const handshakeBytes = 32_768
/** The measurement of small pins ends after this time in ms, even if some are missing. */
const timeLimit = 30_000

interface Holder {
  readonly peer: PeerProcess
  readonly link: Link
}

const loopback = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`

/** Creates a peer that announces only the address of its link. */
async function createHolder (peers: Peers): Promise<Holder> {
  const port = await freePort()
  const link = await openLink(port)
  const peer = await peers.embedded({
    CLUSTER_LISTENMULTIADDRESS: loopback(port),
    CLUSTER_ANNOUNCEMULTIADDRESS: loopback(link.port)
  })
  return { peer, link }
}

/**
 * Starts a new peer, which announces a closed port so that nobody can dial it. `fetched` waits for the transfer, and
 * returns the bytes of content that arrived. Returns their rate as a percentage of the links' bandwidth.
 */
async function linkUse (
  peers: Peers,
  holders: readonly Holder[],
  fetched: (base: string) => Promise<number>
): Promise<{ readonly percent: number, readonly base: string }> {
  const addresses = await Promise.all(holders.map(async ({ peer, link }) => {
    const [identity] = await call<{ id: string }>('GET', `${peer.base}/id`)
    return `${loopback(link.port)}/p2p/${identity?.id}`
  }))
  const peer = await peers.embedded({
    CLUSTER_PEERADDRESSES: addresses.join(','),
    CLUSTER_ANNOUNCEMULTIADDRESS: loopback(await freePort())
  })
  const sent = (): number => holders.reduce((sum, { link }) => sum + link.sent(), 0)
  const [start] = await Promise.all([
    until('the transfer starts', () => sent() > handshakeBytes * holders.length).then(() => performance.now()),
    peer.start()
  ])
  const bytes = await fetched(peer.base)
  const seconds = (performance.now() - start) / 1000
  for (const { link } of holders) link.assertNoBypass()
  if (sent() < bytes) throw new Error('content bypassed the links')
  return { percent: 100 * bytes / seconds / bytesPerSecond / holders.length, base: peer.base }
}

async function fileFrom (count: number, peers: Peers, file: TestFile): Promise<number> {
  const holders: Holder[] = []
  let cid = ''
  while (holders.length < count) {
    const holder = await createHolder(peers)
    await holder.peer.start()
    cid = (await add(holder.peer.base, 'local=true', [file.chunks()]))[0] ?? ''
    await until('the holder has the file', async () => await isPinned(holder.peer.base, cid))
    holders.push(holder)
  }
  const { percent } = await linkUse(peers, holders, async (base) => {
    await until('the new peer has the file', async () => await isPinned(base, cid))
    return file.size
  })
  return percent
}

export async function largeFile (peers: Peers, { mebibytes }: ContentSettings, record: RecordFigure): Promise<void> {
  record('linkLargeFile', await fileFrom(1, peers, new TestFile(Math.ceil(mebibytes / 4))))
}

export async function threeHolders (peers: Peers, { mebibytes }: ContentSettings, record: RecordFigure): Promise<void> {
  record('linkThreeHolders', await fileFrom(3, peers, new TestFile(Math.ceil(mebibytes / 2))))
}

const countOf = async (base: string, filter: string): Promise<number> =>
  (await call('GET', `${base}/pins?local=true&filter=${filter}`)).length
const isIdle = async (base: string): Promise<boolean> => await countOf(base, 'pin_queued,pinning') === 0

async function pinSmallFiles ({ base }: PeerProcess, count: number): Promise<void> {
  const files = Array.from({ length: count }, () => [randomBytes(smallPinSize)])
  const cids = await add(base, 'local=true&no-pin=true&cid-version=1&wrap-with-directory=true', files)
  await Promise.all(Array.from({ length: 64 }, async () => {
    for (let cid = cids.pop(); cid !== undefined; cid = cids.pop()) await call('POST', `${base}/pins/${cid}`)
  }))
  await until('the holder has all pins', async () => await isIdle(base))
}

export async function smallPins (peers: Peers, settings: ContentSettings, record: RecordFigure): Promise<void> {
  const count = Math.ceil(settings.mebibytes * 50_000 / 512)
  const holder = await createHolder(peers)
  const copy = async (from: string, to: string): Promise<void> => {
    for (const name of ['leveldb', 'helia']) await cp(join(from, name), join(to, name), { recursive: true })
  }
  const saved = join(settings.cache, `${count}-pins`)
  if (existsSync(saved)) await copy(saved, holder.peer.folder)
  else {
    await holder.peer.start()
    await pinSmallFiles(holder.peer, count)
    await holder.peer.stop()
    await copy(holder.peer.folder, saved)
  }
  await holder.peer.start()
  let bytes = 0
  const { percent, base } = await linkUse(peers, [holder], async (base) => {
    const deadline = performance.now() + timeLimit
    await until('the new peer has all pins', async () => {
      bytes = Math.min(await storedBytes(base), count * smallPinSize)
      return performance.now() > deadline || (bytes === count * smallPinSize && await isIdle(base))
    })
    return bytes
  })
  if (bytes === count * smallPinSize && await countOf(base, 'pinned') !== count) throw new Error('pins are missing')
  record('linkSmallPins', percent)
}

async function storedBytes (base: string): Promise<number> {
  const [storage] = await call<{ repo_size: number }>('GET', `${base}/storage`)
  return storage?.repo_size ?? 0
}
