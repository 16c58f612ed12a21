/**
 * The fault table of a real kubo. In each cell, no intact block is deleted, no file is called safe once the fault was
 * met, and the remedy in the alert works.
 */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { cp, mkdir, mkdtemp, readFile, rename, rm, stat, symlink, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, type TestContext } from 'vitest'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import { mountSmallDisk } from '../../chaos/processes/small-disk.ts'
import { collect } from '../../contract/values.ts'
import { has, needs } from '../../prerequisites.ts'
import { freeze } from './faults.ts'
import { contentOf } from './files.ts'
import { bytesOf, flip, KuboCluster, type KuboFile, type KuboSetup } from './kubo/kubo-cluster.ts'
import { untilReady } from './prepare.ts'
import { until } from './until.ts'

const turns = new Semaphore(4)
const damageAlert = /corrupt or missing blocks in .* Run "pinswarm ipfs verify --full --repair".* add it again/

const cell =
  (run: (cluster: KuboCluster, context: TestContext) => Promise<void>, setup?: KuboSetup) =>
  async (context: TestContext): Promise<void> => {
    await turns.acquire()
    context.onTestFinished(() => turns.release())
    await run(await KuboCluster.start(context, await mkdtemp(join(tmpdir(), 'pinswarm-kubo-')), setup), context)
  }

/** Adds a file that only kubo has, and one that the other server has too. */
async function addBoth (cluster: KuboCluster): Promise<readonly [only: KuboFile, copied: KuboFile]> {
  return [await cluster.add('only', 'one'), await cluster.add('copied', 'all')]
}

/** Returns true if the subject can read the file. */
const read = async ({ subject }: KuboCluster, { cid }: KuboFile): Promise<boolean> =>
  await collect(subject.client.cat(cid)).then(() => true, () => false)

/** Follows the alert about bad blocks. */
async function followAlert (cluster: KuboCluster, only: KuboFile, copied: KuboFile): Promise<void> {
  await cluster.keepingChunks(async () => await cluster.expectUnsafe(only, copied))
  await cluster.expectAlert(damageAlert)
  await cluster.keepingChunks(async () => {
    expect((await cluster.subject.run('ipfs verify --full --repair')).code).toBe(4)
    await cluster.expectUnsafe(only)
    await cluster.subject.must(only.add)
  })
  await cluster.expectRecovered()
}

/** Follows the alert about a file that has no copy left, while the other file returns by itself. */
async function addAgain (cluster: KuboCluster, only: KuboFile): Promise<void> {
  await cluster.expectUnsafe(only)
  await cluster.expectAlert(/no reachable copy.* add the content again/)
  await cluster.keepingChunks(async () => await cluster.subject.must(only.add))
  await cluster.expectRecovered()
}

const scrubbing = { environment: { CLUSTER_REPLICATION_SCRUBINTERVAL: '5s' } }

describe.runIf(has('kubo')).concurrent(`a server with kubo${needs('kubo')}`, () => {
  it(
    'blocks: flipped, and found by a read',
    cell(async (cluster) => {
      const { subject, cluster: { root } } = cluster
      const [only, copied] = await addBoth(cluster)
      await subject.must(`backup ${root}/backup`)
      for (const { blocks } of [only, copied]) await flip(blocks[1])
      expect([await read(cluster, only), await read(cluster, copied)]).toEqual([false, true])
      await cluster.expectUnsafe(only, copied)
      await subject.stop()
      await subject.start()
      await cluster.expectUnsafe(only, copied)
      await cluster.expectAlert(damageAlert)
      // The upload replaces one block, and the other server the second.
      await cluster.keepingChunks(async () => await subject.must(only.add))
      await cluster.expectRecovered()

      // A corrupt root hides a corrupt leaf.
      for (const path of only.blocks.slice(0, 2)) await flip(path)
      expect(await read(cluster, only)).toBe(false)
      await cluster.keepingChunks(async () => await cluster.expectUnsafe(only))
      expect(await subject.must(`restore ${root}/backup`)).toContain('Restored the content of 1 file')
      await cluster.expectRecovered()
    })
  )

  it(
    'blocks: flipped in several only copies',
    cell(async (cluster) => {
      const { subject, cluster: { root } } = cluster
      const files = [await cluster.add('one', 'all'), await cluster.add('two', 'all')] as const
      await subject.must(`backup ${root}/backup`)
      const damage = async (): Promise<void> => {
        for (const file of files) await flip(file.blocks[2]).then(async () => await read(cluster, file))
        await cluster.expectUnsafe(...files)
      }
      await damage()
      const corrupt = await readFile(files[1].blocks[2] ?? '')
      expect(await subject.run(files[0].add)).toMatchObject({
        code: 4,
        stderr: expect.stringContaining('ipfs verify --full --repair') as string
      })
      expect(corrupt.equals(await readFile(files[1].blocks[2] ?? '')), 'the block without a replacement').toBe(true)
      expect(await subject.run('ipfs verify --full --repair')).toMatchObject({ code: 4 })
      await cluster.expectUnsafe(files[1])
      await subject.must(files[1].add)
      await cluster.expectRecovered()

      await until(async () => expect(await subject.must('ls')).not.toContain('unavailable'))
      await damage()
      await until(async () => expect(await subject.must('ls')).toContain('unavailable'))
      const { code, stderr } = await subject.run(`restore ${root}/backup`)
      expect([code, stderr.match(/Replaced the corrupt blocks/g)?.length]).toEqual([0, 1])
      await cluster.expectRecovered()

      // No read has met this damage.
      await flip(files[0].blocks[1])
      await subject.must(files[0].add)
      await cluster.expectRecovered()
    }, { other: 'none' })
  )

  it(
    'blocks: flipped in files that only the scan of a repair meets',
    cell(async (cluster) => {
      const { subject, kubo } = cluster
      const [only, copied] = await addBoth(cluster)
      const unread = await cluster.add('unread', 'one')
      await writeFile(join(subject.folder, 'garbage'), bytesOf('garbage'))
      const garbage = CID.parse(await subject.must(`add -Q --local --no-pin ${subject.folder}/garbage`))
      for (const blocks of [only.blocks, copied.blocks, unread.blocks, await cluster.blocksOf(garbage, kubo)]) {
        await flip(blocks[1])
      }
      expect(await read(cluster, only)).toBe(false)
      const corrupt = await readFile(unread.blocks[1] ?? '')
      expect(await subject.run(only.add)).toMatchObject({
        code: 4,
        stderr: expect.stringContaining('1 block has no intact copy') as string
      })
      expect(corrupt.equals(await readFile(unread.blocks[1] ?? '')), 'the block without a replacement').toBe(true)
      await cluster.expectUnsafe(only, copied, unread)
      // The two uploads and the other server replace three blocks, and no pin needs the fourth.
      await subject.must(unread.add)
      await cluster.expectRecovered()
    })
  )

  it(
    'blocks: flipped in a version, which a new one shares',
    cell(async (cluster) => {
      const { subject, kubo, cluster: { root } } = cluster
      const folder = join(root, 'site')
      await mkdir(folder)
      await writeFile(join(folder, 'kept'), bytesOf('kept'))
      const publish = `publish ${folder} --name site --keep 1 -q --wait`
      const content = await subject.must(publish)
      const { Path: path } = JSON.parse(await kubo.call(`resolve?arg=/ipfs/${content}/kept`)) as { Path: string }
      const cid = CID.parse(path.slice('/ipfs/'.length))
      await flip((await cluster.blocksOf(cid))[1])
      expect((await subject.run('ipfs verify --full')).code).toBe(4)
      // This pin is new, and kubo confirms it at once.
      await subject.client.pin(cid)
      const statuses = async (): Promise<readonly string[]> =>
        (await collect(subject.peer.cluster.statusAll(0))).flatMap(({ peerMap }) => [...peerMap.values()])
          .map(({ status }) => status)
      await until(async () => expect(await statuses()).toEqual(['pin_error', 'pin_error']))
      await cluster.expectAlert(damageAlert)

      await writeFile(join(folder, 'added'), 'a new file')
      await subject.must(publish)
      cluster.files.push({ name: 'kept', cid, add: '', blocks: [] })
      await until(async () => expect(await statuses()).toEqual(['pinned', 'pinned']))
      await cluster.expectRecovered()
    }, { other: 'none' })
  )

  it(
    'blocks: truncated by a power failure',
    cell(async (cluster) => {
      const { subject, kubo } = cluster
      const [only, copied] = await addBoth(cluster)
      expect((await subject.run('service config check')).stderr).toContain('kubo does not sync its blocks')
      await kubo.stop('SIGKILL')
      await subject.stop()
      for (const path of [...only.blocks, ...copied.blocks.slice(2)]) await truncate(path)
      await kubo.start()
      await subject.start()
      await subject.peer.ready()
      expect((await subject.peer.cluster.status(only.cid)).peerMap.get(subject.peer.peerId.toString())?.status)
        .not.toBe('pinned')
      await followAlert(cluster, only, copied)
    })
  )

  it(
    "blocks: truncated by a power failure of kubo's machine alone",
    cell(async (cluster) => {
      const [only, copied] = await addBoth(cluster)
      await cluster.kubo.stop('SIGKILL')
      for (const { blocks } of [only, copied]) await truncate(blocks[3] ?? '')
      await cluster.expectAlert(/check that kubo is running/)
      await cluster.kubo.start()
      await followAlert(cluster, only, copied)
    })
  )

  it.for(['both', 'kubo'])(
    'blocks: truncated during an upload, by a power failure of %s',
    async (machines, context) =>
      await cell(async (cluster) => {
        const { subject, kubo, cluster: { root } } = cluster
        const bytes = bytesOf('cut')
        await writeFile(join(root, 'cut'), bytes)
        const add = `add -Q ${root}/cut`
        // Another kubo computes the CIDs, so that the subject never learns the root.
        const source = await cluster.startAnotherKubo()
        const body = new FormData()
        body.append('file', new Blob([Uint8Array.from(bytes)]))
        const added = await fetch(`http://127.0.0.1:${source.apiPort}/api/v0/add`, { method: 'POST', body })
        const cid = CID.parse((await added.json() as { Hash: string }).Hash)
        const [rootFile = '', ...leaves] = await cluster.blocksOf(cid, source)
        const here = (path: string): string => path.replace(source.folder, kubo.folder)

        const cut = Promise.withResolvers<void>()
        const content = async function* (): AsyncGenerator<Uint8Array> {
          yield bytes
          // The blocks of an upload are sent in batches.
          yield contentOf('rest', 8 * 2 ** 20)
          await cut.promise
          throw new Error('the power has failed')
        }
        const uploading = collect(subject.client.add([{ kind: 'file', path: 'cut', content: content() }])).catch(
          () => {}
        )
        await until(async () => await Promise.all(leaves.map(async (path) => await stat(here(path)))))
        await kubo.stop('SIGKILL')
        if (machines === 'both') await cluster.crashSubject(() => cut.resolve())
        else await cluster.expectAlert(/check that kubo is running/).then(cut.resolve)
        await uploading
        for (const path of leaves.slice(1)) await truncate(here(path))
        // kubo has the root before the pin, which therefore ends before the server would read the DAG to help it.
        await cp(rootFile, here(rootFile))
        await kubo.start()
        await subject.start()
        await untilReady(cluster.cluster)

        const file = { name: 'cut', cid, add, blocks: [] }
        cluster.files.push(file)
        await subject.client.pin(cid)
        await cluster.expectAlert(damageAlert)
        await cluster.expectUnsafe(file)
        expect(await subject.must('ls')).not.toContain('safe')
        await subject.must(add)
        await cluster.expectRecovered()
      }, { other: 'none' })(context)
  )

  it(
    'blocks: lost, and found by the scrub',
    cell(async (cluster) => {
      const [only, copied] = await addBoth(cluster)
      for (const path of [only.blocks[0], only.blocks[2], copied.blocks[1]]) await rm(path ?? '')
      await cluster.expectAlert(damageAlert)
      await followAlert(cluster, only, copied)
    }, scrubbing)
  )

  it(
    'repository: replaced',
    cell(async (cluster) => {
      const [only] = await addBoth(cluster)
      const { kubo } = cluster
      const fresh = await cluster.startAnotherKubo()
      await Promise.all([kubo.stop(), fresh.stop()])
      const configOf = async (folder: string): Promise<object> =>
        JSON.parse(await readFile(join(folder, 'config'), 'utf8')) as object
      const config = {
        ...await configOf(kubo.folder),
        Identity: Reflect.get(await configOf(fresh.folder), 'Identity') as unknown
      }
      await kubo.remove()
      await rename(fresh.folder, kubo.folder)
      await writeFile(join(kubo.folder, 'config'), JSON.stringify(config))
      await kubo.start()
      await addAgain(cluster, only)
    })
  )

  it(
    'repository: restored from an old copy',
    cell(async (cluster) => {
      const { kubo, cluster: { root } } = cluster
      await cluster.add('early', 'one')
      await kubo.stop()
      await cp(kubo.folder, join(root, 'copy'), { recursive: true })
      await kubo.start()
      const [only] = await until(async () => await cluster.expectUnsafe().then(async () => await addBoth(cluster)))
      await kubo.stop()
      await kubo.remove()
      await cp(join(root, 'copy'), kubo.folder, { recursive: true })
      await kubo.start()
      await addAgain(cluster, only)
    })
  )

  it(
    'repository: full',
    cell(async (cluster, context) => {
      const { kubo } = cluster
      const disk = await mountSmallDisk() ?? context.skip('needs permission to mount')
      context.onTestFinished(disk.remove)
      await kubo.stop()
      await cp(join(kubo.folder, 'blocks'), join(disk.folder, 'blocks'), { recursive: true })
      await rm(join(kubo.folder, 'blocks'), { recursive: true })
      await symlink(join(disk.folder, 'blocks'), join(kubo.folder, 'blocks'))
      await kubo.start()
      await until(async () => await addBoth(cluster))
      await disk.fill()
      await cluster.expectAlert(/subject.* is full.* free disk space/)
      await cluster.keepingChunks(async () => await cluster.expectUnsafe())
      await disk.free()
      await until(async () => await cluster.add('later', 'one'))
      await cluster.expectRecovered()
    })
  )

  it.runIf(has('chattr'))(
    `repository: read-only${needs('chattr')}`,
    cell(async (cluster) => {
      const { subject, kubo, cluster: { root } } = cluster
      await addBoth(cluster)
      const thaw = await freeze(kubo.folder, ['blocks', 'datastore'])
      try {
        await writeFile(join(root, 'refused'), 'refused')
        await subject.run(`add --local ${root}/refused`)
        await cluster.expectAlert(/kubo cannot write: .* Make its repository writable, and restart kubo/)
        await until(() => expect(subject.peer.cluster.metrics('freespace')).toHaveLength(1))
        const cid = CID.parse(await subject.must(`add -Q --wait --copies 1 ${root}/refused`))
        expect((await subject.peer.cluster.pinGet(cid)).allocations).toEqual([cluster.cluster.other?.peer.peerId])
      } finally {
        thaw()
      }
      await kubo.stop()
      await kubo.start()
      await cluster.keepingChunks(async () => await cluster.expectRecovered())
    })
  )

  it(
    "pins: removed by hand, before kubo's own collection",
    cell(async (cluster) => {
      const { subject, kubo } = cluster
      const [only, copied] = await addBoth(cluster)
      // A running server would pin the files again before the collection.
      await subject.stop()
      await kubo.call(`pin/rm?arg=${only.cid}&arg=${copied.cid}`)
      await kubo.call('repo/gc')
      await subject.start()
      await addAgain(cluster, only)
    })
  )

  it.for(['hangs', 'restarts'])('daemon: %s during a pin', async (fault, context) =>
    await cell(async (cluster) => {
      const { subject, kubo, cluster: { root, other = subject } } = cluster
      const [only, copied] = await addBoth(cluster)
      await writeFile(join(root, 'late'), bytesOf('late'))
      const cid = CID.createV1(raw.code, await sha256.digest(bytesOf('late')))
      await subject.client.pin(cid, { replicationFactorMin: -1, replicationFactorMax: -1 })
      await until(() => expect(subject.peer.cluster.sync().pinning).toBe(1))
      if (fault === 'hangs') process.kill(kubo.pid(), 'SIGSTOP')
      else await kubo.stop('SIGKILL')
      await other.must(`add --local --profile unixfs-v1-2025 ${root}/late`)
      const late = { name: 'late', cid, add: '', blocks: [] }
      cluster.files.push(late)
      await cluster.expectUnsafe(only, copied, late)
      await cluster.expectAlert(/check that kubo is running/)
      if (fault === 'hangs') process.kill(kubo.pid(), 'SIGCONT')
      else await kubo.start()
      await cluster.keepingChunks(async () => await cluster.expectRecovered())
    })(context))

  it(
    'daemon: shared by two servers',
    cell(async (cluster) => {
      const { subject, cluster: { other = subject } } = cluster
      const files: KuboFile[] = []
      for (const name of ['1', '2', '3', '4', '5', '6']) files.push(await cluster.add(name, 'all', 4))
      await cluster.expectUnsafe(...files)
      expect(await subject.must('ls')).toContain('1 of 2')
      expect(await subject.must('service config check')).toMatch(/^warning: .* use the same IPFS node/m)
      await cluster.expectAlert(/use the same IPFS node.* Start another kubo/)
      await cluster.keepingChunks(async () => {
        await subject.must('pin set --all --copies 1 --yes')
        const retained = () => [subject, other].flatMap(({ peer }) => [...peer.cluster.retained?.() ?? []])
        await until(() => expect(retained()).toHaveLength(files.length))
      })
      await other.stop()
      cluster.use(other, await cluster.startAnotherKubo())
      await other.start()
      await until(async () => await subject.must('pin set --all --copies 2 --yes'))
      await cluster.expectRecovered()
    }, { other: 'same' })
  )
})
