export { mapInOrder as mapInBatches } from './concurrently.ts'
