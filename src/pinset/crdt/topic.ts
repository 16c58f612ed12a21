/** The pubsub topic that carries a cluster's heads. */
import { md5 } from '@noble/hashes/legacy.js'
import { base58btc } from 'multiformats/bases/base58'
import { create } from 'multiformats/hashes/digest'

const md5Code = 0xd5

/** Returns the MD5 multihash of the cluster name in base58. MD5 serves only as an identifier here, not for security. */
export const topicOf = (clusterName: string): string =>
  base58btc.baseEncode(create(md5Code, md5(new TextEncoder().encode(clusterName))).bytes)
