/**
 * Pins blocks in the given folder until the test kills it, and prints each CID to stdout once its pin is acknowledged.
 */
import { openHelia } from '../../../node/ipfs/helia-node.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { putAll, writerBlock } from './helia-blocks.ts'

const [folder = ''] = process.argv.slice(2)
const ipfs = await openHelia(folder, { logger: silentLogger })
for (let index = 0;; index++) {
  const block = await writerBlock(index)
  await putAll(ipfs, block)
  await ipfs.pin(pinWith(block.cid))
  process.stdout.write(`${block.cid}\n`)
}
