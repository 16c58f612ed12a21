/** Runs the build of a released version, for the scripts whose arguments are VERSION and its `dist` folder. */
import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { NodePeer, NodePeerOptions } from '../../../node/node-peer.ts'
import type { createNodePeer } from '../../../node/peer.ts'
import type { ClusterClient } from '../../../src/api/client.ts'

export interface Release {
  readonly version: string
  /** The absolute path of its build. */
  readonly dist: string
  /** The temporary folder that contains the folder of each peer, under the peer's name. */
  readonly root: string
  readonly ClusterClient: typeof ClusterClient
  /** Starts a peer, and waits until it is ready. `onStarted` is called before that wait. */
  readonly start: (
    name: string,
    options?: Pick<NodePeerOptions, 'configure' | 'bootstrap'>,
    onStarted?: (peer: NodePeer) => void
  ) => Promise<NodePeer>
  /** Runs `pinswarm` for the peer with this name, and returns its output. */
  readonly pinswarm: (name: string, ...args: string[]) => Promise<string>
  /** Stops all peers, and deletes `root`. */
  readonly remove: () => Promise<void>
}

export async function loadRelease (environmentOf: (name: string) => Record<string, string>): Promise<Release> {
  const [version, dist] = process.argv.slice(2)
  if (version === undefined || dist === undefined) throw new Error('expected a version and its dist folder')
  const load = async (name: string): Promise<unknown> => await import(pathToFileURL(resolve(dist, name)).href)
  const server = await load('node.js') as { readonly createNodePeer: typeof createNodePeer }
  const client = await load('client.js') as Pick<Release, 'ClusterClient'>
  const program = resolve(dist, 'bin/pinswarm.js')
  const root = await mkdtemp(join(tmpdir(), 'pinswarm-stored-'))
  const peers: NodePeer[] = []
  return {
    version,
    dist: resolve(dist),
    root,
    ClusterClient: client.ClusterClient,
    start: async (name, options, onStarted) => {
      const peer = await server.createNodePeer({
        ...options,
        folder: join(root, name),
        environment: environmentOf(name)
      })
      peers.push(peer)
      await peer.start()
      onStarted?.(peer)
      await peer.ready()
      return peer
    },
    pinswarm: async (name, ...args) => {
      const env = { ...process.env, ...environmentOf(name), IPFS_CLUSTER_PATH: join(root, name) }
      return (await promisify(execFile)(process.execPath, [program, ...args], { env })).stdout.trim()
    },
    remove: async () => {
      for (const peer of peers) await peer.stop()
      await rm(root, { recursive: true })
    }
  }
}
