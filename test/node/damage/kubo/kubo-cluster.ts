/** A cluster of the fault table whose server `subject` drives a real kubo, and the faults of that kubo. */
import { CID } from 'multiformats/cid'
import { cp, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, type TestContext } from 'vitest'
import { folderAt } from '../../../../node/folder/folder.ts'
import { setUpFolder } from '../../../../node/folder/setup.ts'
import { bytesIfExists } from '../../../../node/system/files.ts'
import { errorText } from '../../../../src/base/component.ts'
import { collect } from '../../../contract/values.ts'
import { createKubo, type Kubo } from '../../../interop/programs.ts'
import { blockFile } from '../../../kubo/peers.ts'
import { Cluster } from '../cluster.ts'
import { contentOf, filesIn } from '../files.ts'
import { untilReady } from '../prepare.ts'
import type { Server } from '../server.ts'
import { until } from '../until.ts'

export interface KuboFile {
  readonly name: string
  readonly cid: CID
  /** The command that adds the file. */
  readonly add: string
  /** The paths of its blocks in kubo's repository: the root, and then three leaves. */
  readonly blocks: readonly string[]
}

export interface KuboSetup {
  /** The store of the second server. `same` is the subject's kubo. @default 'helia' */
  readonly other?: 'helia' | 'same' | 'none'
  /** Further variables of the subject. */
  readonly environment?: Readonly<Record<string, string>>
}

/** Three chunks of the default size. */
export const bytesOf = (name: string): Buffer => contentOf(name, 3 * 262_144)

export const flip = async (path = ''): Promise<void> =>
  await writeFile(path, (await readFile(path)).map((byte, index) => index === 20 ? byte ^ 1 : byte))

export class KuboCluster {
  readonly cluster: Cluster
  readonly subject: Server
  readonly kubo: Kubo
  readonly files: KuboFile[] = []
  readonly #kubos: Kubo[]

  private constructor (cluster: Cluster, kubo: Kubo) {
    this.cluster = cluster
    this.subject = cluster.subject
    this.kubo = kubo
    this.#kubos = [kubo]
  }

  /** Starts a cluster with the configuration that `init` writes, and removes it when the test ends. */
  static async start (context: TestContext, folder: string, setup: KuboSetup = {}): Promise<KuboCluster> {
    const { other: store = 'helia', environment } = setup
    const cluster = await Cluster.at(folder, 'packs', store === 'none' ? 'lone' : 'pair')
    const started = new KuboCluster(cluster, await createKubo())
    const { subject, other } = cluster
    context.onTestFinished(async ({ task }) => {
      await cluster.stop()
      for (const kubo of started.#kubos) await kubo.stop('SIGKILL').then(kubo.remove)
      await rm(folder, { recursive: true, force: true })
      const [error] = task.result?.errors ?? []
      if (error !== undefined) error.message += `\nMessages:\n${[...new Set(subject.messages.split('\n'))].join('\n')}`
    })
    await started.kubo.start()
    for (const server of store === 'same' ? cluster.servers : [subject]) started.use(server, started.kubo)
    Object.assign(subject.environment, environment)
    await setUpFolder(folderAt(subject.folder), { ipfs: 'ipfshttp', environment: subject.environment })
    await subject.start()
    await subject.peer.ready()
    if (other !== undefined) {
      const [invitation] = /eyJ\S+/.exec(await subject.must('invite --uses 1 --role member')) ?? []
      await other.must(`service join --yes --ipfs ${store === 'same' ? 'kubo' : 'helia'} ${invitation}`)
      await other.start()
    }
    await untilReady(cluster)
    return started
  }

  /** Makes the server use this kubo from its next start. */
  use ({ environment }: Server, kubo: Kubo): void {
    environment['CLUSTER_IPFSHTTP_NODEMULTIADDRESS'] = `/ip4/127.0.0.1/tcp/${kubo.apiPort}`
    environment['CLUSTER_IPFSHTTP_PINTIMEOUT'] = '5s'
    environment['CLUSTER_IPFSHTTP_IPFSREQUESTTIMEOUT'] = '15s'
  }

  async startAnotherKubo (): Promise<Kubo> {
    const kubo = await createKubo()
    this.#kubos.push(kubo)
    await kubo.start()
    return kubo
  }

  /** Stops the subject, and leaves its folder as it was before the stop. `onCopied` runs between the two. */
  async crashSubject (onCopied: () => void): Promise<void> {
    const { subject } = this
    const copy = `${subject.folder}-copy`
    // The copy starts again if the store replaces a file meanwhile.
    await until(async () => {
      await rm(copy, { recursive: true, force: true })
      await cp(subject.folder, copy, { recursive: true, filter: (path) => !path.includes('cluster.lock') })
    })
    onCopied()
    await subject.stop()
    await rm(subject.folder, { recursive: true })
    await rename(copy, subject.folder)
  }

  /** Adds a file to the subject alone, or to every server. `exitCode` is that of the wait for its copies. */
  async add (name: string, copies: 'one' | 'all', exitCode = 0): Promise<KuboFile> {
    const { subject, kubo, cluster: { root } } = this
    await writeFile(join(root, name), bytesOf(name))
    // The subject is only preferred, so it must have announced its free space.
    await untilReady(this.cluster)
    const holders = copies === 'one' ? `--copies 1 --allocations ${subject.peer.peerId.toString()}` : '--copies all'
    const add = `add -Q ${holders} ${join(root, name)}`
    const { code, stdout, stderr } = await subject.run(`${add} --wait`)
    expect(code, stderr).toBe(exitCode)
    const cid = CID.parse(stdout.trim())
    const file = { name, cid, add, blocks: await this.blocksOf(cid, kubo) }
    this.files.push(file)
    return file
  }

  /** Returns the paths of the blocks of a DAG, the root first. */
  async blocksOf (root: CID, kubo = this.kubo): Promise<readonly string[]> {
    const lines = (await kubo.call(`refs?arg=${root}&recursive=true`)).split('\n').filter((line) => line !== '')
    const cids = [root, ...lines.map((line) => CID.parse((JSON.parse(line) as { Ref: string }).Ref))]
    return await Promise.all(cids.map(async (cid) => await blockFile(kubo, cid)))
  }

  /** Returns the intact chunks on kubo's disk, as `FILE/INDEX`. */
  async chunks (): Promise<readonly string[]> {
    const contents = await Promise.all((await filesIn(join(this.kubo.folder, 'blocks'))).map(bytesIfExists))
    return this.files.flatMap(({ name }) =>
      [0, 1, 2].flatMap((index) => {
        const chunk = bytesOf(name).subarray(index * 262_144, (index + 1) * 262_144)
        return contents.some((bytes) => bytes?.includes(chunk)) ? `${name}/${index}` : []
      })
    )
  }

  /** Runs `work` and a garbage collection, and checks that they delete no intact chunk of a file. */
  async keepingChunks (work: () => Promise<unknown>): Promise<void> {
    const before = await this.chunks()
    await work()
    await this.subject.run('ipfs gc --local')
    expect(await this.chunks(), 'intact chunks').toEqual(expect.arrayContaining([...before]))
  }

  async #unsafeOn (server: Server): Promise<readonly string[]> {
    const reported = (await collect(server.client.replicationPins('under_replicated'))).map(({ cid }) => cid)
    return this.files.flatMap(({ cid, name }) => reported.includes(String(cid)) ? name : [])
  }

  /** Waits until every server reports exactly these files as lacking copies. */
  async expectUnsafe (...files: readonly KuboFile[]): Promise<void> {
    await until(async () => {
      for (const server of this.cluster.servers) {
        expect(await this.#unsafeOn(server), 'files that lack copies').toEqual(files.map(({ name }) => name))
        expect((await server.run('health replication')).code).toBe(files.length === 0 ? 0 : 4)
      }
    })
  }

  async alerts (): Promise<string> {
    return await this.subject.run('health problems').then(({ stdout }) => stdout.replaceAll(/\s+/g, ' '), errorText)
  }

  async expectAlert (text: RegExp): Promise<void> {
    await until(async () => expect(await this.alerts()).toMatch(text))
  }

  /** Waits until all files are safe, kubo itself has their bytes, and the alerts have ended. */
  async expectRecovered (): Promise<void> {
    await this.expectUnsafe()
    for (const { cid, name } of this.files) {
      await until(async () =>
        expect(bytesOf(name).equals(await this.kubo.cat(String(cid)) ?? Buffer.of()), name).toBe(true)
      )
    }
    await until(async () => expect((await this.subject.run('health problems')).code, await this.alerts()).toBe(0))
  }
}
