/** Tells the user of a new configuration that a kubo on the public IPFS network publishes all files. */
import { decodeConfig } from '../../../src/config/decode.ts'
import { applyEnvironment } from '../../../src/config/environment.ts'
import { readDocument } from '../../folder/folder.ts'
import { askKubo } from '../../ipfs/ask-kubo.ts'
import type { ServiceContext } from './context.ts'

/** How long kubo may take to respond, in ms. */
const timeout = 2000

const effect = 'it publishes every file that it stores, also those that you do not share'
const remedy = 'To keep files private, use the embedded store (--ipfs helia), or encrypt them'

/** Returns the notice, or an empty string if the server uses no kubo, or one that does not join the public network. */
export async function kuboNotice ({ folder, environment }: ServiceContext): Promise<string> {
  const document = applyEnvironment(await readDocument(folder), environment)
  const { ipfsConnector: ipfs } = decodeConfig(document, { peername: '', warn: () => {} })
  if (ipfs.kind !== 'ipfshttp') return ''
  // kubo does not report whether it has a swarm key. A private one has other bootstrap peers than the default ones.
  const peers = await askKubo(ipfs.ipfshttp, 'bootstrap/list', { timeout }).then(JSON.stringify, () => undefined)
  if (peers === undefined) return `If kubo is on the public IPFS network, as by default, ${effect}. ${remedy}.\n`
  return /"auto"|bootstrap\.libp2p\.io/.test(peers)
    ? `kubo is on the public IPFS network, so ${effect}. ${remedy}.\n`
    : ''
}
