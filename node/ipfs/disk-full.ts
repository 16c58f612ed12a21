/** Detects and reports that the disk of the embedded store is full. */
import { errorText } from '../../src/base/component.ts'
import { StoreError } from '../../src/base/store/errors.ts'
import { diskRemedy } from '../../src/content/ipfs/space/errors.ts'
import { StorageFullError } from '../../src/model/blocks/errors.ts'
import { codeOf } from '../system/files.ts'

/** Returns true if a file or a database could not be written because of a full disk or an exceeded quota. */
export const isDiskFull = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT'].includes(codeOf(error) ?? '') || (error instanceof StoreError && error.reason === 'full')

/** The disk is full although usage is below the storage limit. */
export class DiskFullError extends StorageFullError {
  constructor (used: bigint, storageMax: bigint, cause: unknown) {
    super(used, storageMax)
    this.message = `the disk of the IPFS store is full: ${errorText(cause)}. ${diskRemedy}`
    this.cause = cause
  }
}
