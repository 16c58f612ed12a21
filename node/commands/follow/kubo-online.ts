/** Checks whether kubo is reachable. */
import { setTimeout as sleep } from 'node:timers/promises'
import { silentLogger } from '../../../src/base/component.ts'
import { newMeasures } from '../../../src/base/observations/measures.ts'
import type { IpfsHttpConfig } from '../../../src/config/sections/ipfs-http.ts'
import { KuboConnector } from '../../../src/content/ipfs/kubo/kubo.ts'
import { nodeKuboPost } from '../../ipfs/kubo-post.ts'

type KuboAt = Pick<IpfsHttpConfig, 'nodeMultiaddress' | 'nodeAuthorization'>

/** Sends one request and returns true if kubo responds. Never rejects. */
export async function isKuboOnline (
  { nodeMultiaddress, nodeAuthorization }: KuboAt,
  signal: AbortSignal
): Promise<boolean> {
  const poster = nodeKuboPost()
  try {
    await new KuboConnector(
      nodeMultiaddress,
      { logger: silentLogger, measures: newMeasures() },
      { requestTimeout: 10_000, authorization: nodeAuthorization, post: poster.post }
    ).id({ signal })
    return true
  } catch {
    return false
  } finally {
    poster.close()
  }
}

/** Polls kubo once per second until it responds. Returns false after `limit` ms. */
export async function waitForKubo (config: KuboAt, limit: number): Promise<boolean> {
  const end = AbortSignal.timeout(limit)
  while (!await isKuboOnline(config, end)) {
    if (end.aborted) return false
    await sleep(1000)
  }
  return true
}
