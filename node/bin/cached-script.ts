/**
 * Compiles a large script with a code cache. Node's own compile cache helps much less: it is filled before a module
 * runs, so it lacks the functions that V8 compiles on their first call.
 */
import { readFileSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'
import { rename } from '../system/rename.ts'

/** The time after which a missing cache is written, in ms. By then, the functions that a start needs are compiled. */
const saveDelay = 5000
/** A cache file ends with a checksum of the source and the code, because V8 checks neither. */
const checksumSize = 4

/** Returns undefined if the cache is missing or damaged, or is for another source. */
function readCache (file: string, sourceChecksum: number): Buffer | undefined {
  try {
    const bytes = readFileSync(file)
    const code = bytes.subarray(0, -checksumSize)
    return bytes.readUInt32BE(code.length) === crc32(code, sourceChecksum) ? code : undefined
  } catch {
    return undefined
  }
}

/** Failures are ignored: the next start then compiles the source again. */
async function writeCache (file: string, sourceChecksum: number, script: Script): Promise<void> {
  const code = script.createCachedData()
  const checksum = Buffer.alloc(checksumSize)
  checksum.writeUInt32BE(crc32(code, sourceChecksum))
  const temporary = `${file}.${process.pid}`
  try {
    await writeFile(temporary, [code, checksum], { mode: 0o600, flag: 'wx' })
    await rename(temporary, file)
  } catch {
    await rm(temporary, { force: true }).catch(() => {})
  }
}

/** Compiles a file of ASCII text. If `cacheFolder` is undefined, no cache is used. */
export function cachedScript (path: string, cacheFolder: string | undefined): Script {
  const bytes = readFileSync(path)
  const source = bytes.toString('latin1')
  if (cacheFolder === undefined) return new Script(source, { filename: path })
  const file = join(cacheFolder, `pinswarm-${crc32(path).toString(16)}`)
  const checksum = crc32(bytes)
  const cachedData = readCache(file, checksum)
  const script = new Script(source, { filename: path, ...cachedData && { cachedData } })
  if (script.cachedDataRejected !== false) setTimeout(() => void writeCache(file, checksum, script), saveDelay).unref()
  return script
}
