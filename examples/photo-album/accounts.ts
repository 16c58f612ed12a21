/** A minimal login: one file per user, with a salt and the hash of the password. */
import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'

const saltLength = 16

async function recordOf (password: string, salt: Buffer): Promise<Buffer> {
  return Buffer.concat([salt, await promisify(scrypt)(password, salt, 32) as Buffer])
}

/** Returns true if the password is correct. Registers an unknown user, whose name must be safe as a file name. */
export async function signIn (folder: string, user: string, password: string): Promise<boolean> {
  const file = join(folder, user)
  await mkdir(folder, { recursive: true, mode: 0o700 })
  try {
    await writeFile(file, await recordOf(password, randomBytes(saltLength)), { flag: 'wx' })
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    const known = await readFile(file)
    return timingSafeEqual(known, await recordOf(password, known.subarray(0, saltLength)))
  }
}
