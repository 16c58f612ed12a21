import { MemoryBlockStorage } from '../../../src/ipfs/embedded/block-storage.ts'
import { blockStorageContract } from '../../contract/block-storage.ts'

blockStorageContract('memory', async (storageMax) => new MemoryBlockStorage(storageMax))
