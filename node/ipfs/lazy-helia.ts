/** The Helia node of a library peer. It is loaded on first use, so a daemon never pays for its startup and memory. */
import type { Helia } from '@helia/interface'
import type { HeliaBackend } from '../../src/content/ipfs/embedded/backend.ts'
import { stubMissingAddon } from '../transport/webrtc-addon.ts'

async function load (backend: HeliaBackend): Promise<{ readonly node: Helia, readonly started: () => Promise<Helia> }> {
  // The entry point of helia imports the WebRTC addon, although this node does not use it.
  await stubMissingAddon()
  const { createStoreNode, whenStarted } = await import('../../src/content/ipfs/helia/node.ts')
  const node = createStoreNode(backend)
  return { node, started: whenStarted(node) }
}

export class LazyHelia {
  #loading: ReturnType<typeof load> | undefined

  /** Returns the started node. `backend` is undefined if the peer uses kubo. */
  async get (backend: HeliaBackend | undefined): Promise<Helia> {
    if (backend === undefined) {
      throw new Error(
        'this peer stores its content in kubo, so it has no Helia node. Use the RPC API of kubo, or configure the '
          + 'embedded store (ipfs_connector.helia)'
      )
    }
    return await (await (this.#loading ??= load(backend))).started()
  }

  /** Stops the node, and with it the block brokers and routers that the application has added. */
  async stop (): Promise<void> {
    // The caller of `get` has already received a loading error.
    await (await this.#loading?.catch(() => undefined))?.node.stop()
  }
}
