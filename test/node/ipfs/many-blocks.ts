/**
 * Writes and reads thousands of blocks concurrently in the given folder. The test runs it with a low open-file limit.
 */
import { FileBlocks } from '../../../node/ipfs/files/file-blocks.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { numberedBlock } from '../../contract/numbered-block.ts'

const [folder = ''] = process.argv.slice(2)
const storage = await FileBlocks.open(folder, 1_000_000_000n, silentLogger.forComponent('test'), { sync: false })
const blocks = await Promise.all(Array.from({ length: 3000 }, (_, number) => numberedBlock(number)))
await Promise.all(blocks.map((block) => storage.put(block)))
const read = await Promise.all(blocks.map(({ cid }) => storage.get(cid)))
await storage.close()
process.stdout.write(`${blocks.length} written, ${read.filter((bytes) => bytes !== undefined).length} read\n`)
