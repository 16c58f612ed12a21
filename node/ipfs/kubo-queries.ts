/** Single requests to kubo, for commands that run without a peer. */
import { setTimeout as sleep } from 'node:timers/promises'
import { silentLogger } from '../../src/base/component.ts'
import type { IpfsHttpConfig } from '../../src/config/sections/ipfs-http.ts'
import { KuboConnector } from '../../src/content/ipfs/kubo/kubo.ts'
import { nodeKuboPost } from './kubo-post.ts'

type KuboAt = Pick<IpfsHttpConfig, 'nodeMultiaddress' | 'nodeAuthorization'>

/** Returns the result of `query`, or undefined if kubo does not respond. */
async function ask (
  { nodeMultiaddress, nodeAuthorization }: KuboAt,
  query: (kubo: KuboConnector) => Promise<boolean>
): Promise<boolean | undefined> {
  const poster = nodeKuboPost()
  try {
    const options = { requestTimeout: 10_000, authorization: nodeAuthorization, post: poster.post }
    return await query(new KuboConnector(nodeMultiaddress, { logger: silentLogger }, options))
  } catch {
    return undefined
  } finally {
    poster.close()
  }
}

export const isKuboOnline = async (config: KuboAt, signal: AbortSignal): Promise<boolean> =>
  await ask(config, async (kubo) => await kubo.id({ signal }).then(() => true)) ?? false

/** Returns true if kubo's configuration says that it syncs each block, and undefined if kubo does not respond. */
export const syncsBlocks = async (config: KuboAt): Promise<boolean | undefined> =>
  await ask(config, async (kubo) => await kubo.syncsBlocks())

/** Polls kubo once per second until it responds. Returns false after `limit` ms. */
export async function waitForKubo (config: KuboAt, limit: number): Promise<boolean> {
  const end = AbortSignal.timeout(limit)
  while (!await isKuboOnline(config, end)) {
    if (end.aborted) return false
    await sleep(1000)
  }
  return true
}
