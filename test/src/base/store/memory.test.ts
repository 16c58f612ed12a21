import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { storeContract } from '../../../contract/store.ts'

storeContract('memory', async () => new MemoryStore())
