/** Tests the file lock of a LevelDB folder. */
import { ClassicLevel } from 'classic-level'
import { errorText } from '../../src/base/component.ts'
import { levelSays } from '../../src/base/foreign-errors.ts'
import { namesIn } from './level-folder.ts'

/**
 * Returns true if the folder holds a database that no process has open, and false if that is not certain. Takes the
 * database's lock for a moment, and does not change its data. This process must not have the database open.
 */
export async function isDatabaseUnused (folder: string): Promise<boolean> {
  try {
    if (!(await namesIn(folder)).includes('CURRENT')) return false
    // LevelDB takes the lock, and then fails because of `errorIfExists` before it reads or recovers anything.
    await new ClassicLevel(folder, { createIfMissing: false, errorIfExists: true }).open()
    return false
  } catch (error) {
    return error instanceof Error && levelSays('exists', errorText(error.cause))
  }
}
