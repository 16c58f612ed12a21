/** Sends a single request to the configured kubo. */
import type { Config } from '../../src/config/config.ts'
import { kuboAuthHeader } from '../../src/content/ipfs/kubo/auth.ts'
import { type KuboCall, KuboHttp } from '../../src/content/ipfs/kubo/http.ts'
import { originOf } from '../../src/content/ipfs/kubo/kubo.ts'
import { nodeKuboPost } from './kubo-post.ts'

export type KuboConfig = Extract<Config['ipfsConnector'], { readonly kind: 'ipfshttp' }>['ipfshttp']

/** Returns the decoded response. Each call opens its own connection. */
export async function askKubo (config: KuboConfig, command: string, call: KuboCall): Promise<unknown> {
  const { post, close } = nodeKuboPost()
  try {
    const authorization = kuboAuthHeader(config.nodeAuthorization)
    return await new KuboHttp(originOf(config.nodeMultiaddress), { post, authorization }).value(command, call)
  } finally {
    close()
  }
}
