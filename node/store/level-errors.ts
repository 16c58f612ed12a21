/** Translates LevelDB errors into `StoreError`s. */
import { asError, errorText } from '../../src/base/component.ts'
import { levelSays } from '../../src/base/foreign-errors.ts'
import { StoreError } from '../../src/base/store/errors.ts'
import { isNotWritable, writableAdvice } from '../system/files.ts'

/** The remedy that error messages give for a damaged folder. */
const repairAdvice = 'stop pinswarm and run `pinswarm state crdt repair`'

/** Returns the codes of an error and its causes, outermost first. */
export function codesOf (error: unknown): string[] {
  const codes: string[] = []
  for (let at = error; at instanceof Error; at = at.cause) codes.push('code' in at ? String(at.code) : '')
  return codes
}

const rootText = (error: unknown): string =>
  error instanceof Error && error.cause !== undefined ? rootText(error.cause) : errorText(error)

const damageCodes = ['LEVEL_CORRUPTION', 'LEVEL_INVALID']
const isDamage = (error: unknown): boolean =>
  codesOf(error).some((code) => damageCodes.includes(code))
  || levelSays('damaged', rootText(error))
const isFull = (error: unknown): boolean => levelSays('full', rootText(error))
const isUnwritable = (error: unknown): boolean => isNotWritable(error) || levelSays('unwritable', rootText(error))

/** The file system of a folder cannot lock files, so it is unknown whether another process uses the folder. */
export class NoFileLocksError extends StoreError {
  /** LevelDB's message, which ends with the error of the system. */
  readonly detail: string
  constructor (folder: string, cause: unknown) {
    const detail = rootText(cause)
    super(
      'unavailable',
      `the file system of the data folder ${folder} cannot lock files (${detail}). Move the folder to a local disk, or enable file locks. NFS needs its lock daemon for them`,
      { cause }
    )
    this.detail = detail
  }
}

function unwritableError (folder: string, cause: unknown): StoreError {
  // The errors of `writeAtomic` already end with the advice.
  const text = rootText(cause).replace(`. ${writableAdvice}`, '')
  return new StoreError('unavailable', `cannot write to the data folder ${folder}: ${text}. ${writableAdvice}`, {
    cause
  })
}

export const damagedError = (folder: string, what: string, options?: ErrorOptions): StoreError =>
  new StoreError('damaged', `the data folder ${folder} is damaged: ${what}; ${repairAdvice}`, options)

export const fullError = (folder: string, what: string, options?: ErrorOptions): StoreError =>
  new StoreError(
    'full',
    `no space left on the disk of ${folder}: the write failed. Acknowledged data is intact, and writes resume once space is free (${what})`,
    options
  )

export function openError (folder: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error
  if (codesOf(error).includes('LEVEL_LOCKED')) {
    // classic-level gives this code to every failure to take the lock.
    if (levelSays('noLocks', rootText(error))) return new NoFileLocksError(folder, error)
    return new StoreError('locked', `the data folder ${folder} is in use by another process: ${rootText(error)}`, {
      cause: error
    })
  }
  if (isDamage(error)) return damagedError(folder, rootText(error), { cause: error })
  if (isFull(error)) return fullError(folder, rootText(error), { cause: error })
  if (isUnwritable(error)) return unwritableError(folder, error)
  return new StoreError('unavailable', `failed to open the data folder ${folder}: ${rootText(error)}`, {
    cause: error
  })
}

/** Translates an error from a read or write. `isOpen` is false once the store has been closed. */
export function useError (folder: string, error: unknown, isOpen: boolean): Error {
  if (error instanceof StoreError) return error
  const codes = codesOf(error)
  if (codes.includes('LEVEL_DATABASE_NOT_OPEN') || codes.includes('LEVEL_ITERATOR_NOT_OPEN')) {
    return isOpen
      ? new StoreError(
        'unavailable',
        'the request was interrupted because the store was reopened to recover from a full disk. Retry the request',
        {
          cause: error
        }
      )
      : new StoreError('closed', 'the store is closed', { cause: error })
  }
  if (isDamage(error)) return damagedError(folder, rootText(error), { cause: error })
  if (isFull(error)) return fullError(folder, rootText(error), { cause: error })
  return isUnwritable(error) ? unwritableError(folder, error) : asError(error)
}
