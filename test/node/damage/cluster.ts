/** The folders and servers of one cluster. Faults hit the server `subject`, which is the manager and the payer. */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { readIfExists } from '../../../node/system/files.ts'
import { freePort } from '../../ports.ts'
import { Server } from './server.ts'

/** All but `raft` use CRDT, and all but `files` have packs on two disks. `files` also has listeners for browsers. */
export type Setup = 'packs' | 'files' | 'raft' | 'rewards'
export type Topology = 'lone' | 'pair'

export const secondDisk = 'second-disk'

/** The location and the ports of a stopped cluster. Both appear in its files. */
export interface Snapshot {
  readonly folder: string
  readonly origin: Cluster
}

export class Cluster {
  readonly setup: Setup
  readonly root: string
  readonly subject: Server
  readonly other: Server | undefined
  /** The storage limit that `load` gives the subject. */
  limit = '10GB'

  private constructor (setup: Setup, root: string, subject: Server, other: Server | undefined) {
    this.setup = setup
    this.root = root
    this.subject = subject
    this.other = other
  }

  static async at (root: string, setup: Setup, topology: Topology): Promise<Cluster> {
    const subject = await Server.at(root, 'subject')
    if (setup === 'files') {
      subject.environment['CLUSTER_LISTENMULTIADDRESS'] += `,/ip4/127.0.0.1/udp/${subject.port}/webrtc-direct`
      subject.environment['CLUSTER_JOINPAGEMULTIADDRESS'] = `/ip4/127.0.0.1/tcp/${await freePort()}`
    }
    return new Cluster(setup, root, subject, topology === 'pair' ? await Server.at(root, 'other') : undefined)
  }

  get servers (): readonly Server[] {
    return this.other === undefined ? [this.subject] : [this.subject, this.other]
  }

  /** The subject comes first, because the other server always has its address, and dials it at the start. */
  async start (): Promise<void> {
    for (const server of this.servers) await server.start()
  }

  async stop (): Promise<void> {
    await Promise.all(this.servers.map(async (server) => await server.stop()))
  }

  async save (folder: string): Promise<Snapshot> {
    await this.stop()
    await cp(this.root, folder, { recursive: true })
    return { folder, origin: this }
  }

  /** Copies a snapshot to `to`, with the paths and ports of this cluster. */
  async load ({ folder, origin }: Snapshot, to = this.root): Promise<void> {
    await cp(folder, to, { recursive: true })
    const relocated = (text: string): string =>
      origin.servers.reduce(
        (result, { port }, index) => result.replaceAll(`/tcp/${port}/`, `/tcp/${this.servers[index]?.port}/`),
        text.replaceAll(origin.root, this.root)
      )
    for (const server of ['subject', 'other']) {
      for (const path of ['service.json', 'peerstore', 'helia/disks.json'].map((name) => join(to, server, name))) {
        const text = await readIfExists(path)
        if (text === undefined) continue
        await writeFile(path, relocated(server === 'subject' ? text.replace('"10GB"', `"${this.limit}"`) : text))
      }
    }
  }

  /** Edits a text file of the subject, as its operator would. */
  async edit (name: string, change: (text: string) => string): Promise<void> {
    const path = join(this.subject.folder, name)
    await writeFile(path, change(await readFile(path, 'utf8')))
  }
}
