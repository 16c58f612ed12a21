/** Describes the errors of the local file system for users. */
import { errorText } from '../../src/base/component.ts'
import { codeOf, writableAdvice } from './files.ts'

const freeSpace = 'Free some space on that disk, and repeat the command'
const checkPath = 'Check the path'
const checkAccess = 'Check the owner and the permissions of the path and its folders'

const meanings: Readonly<Record<string, readonly [reason: string, remedy: string]>> = {
  ENOSPC: ['no space left on the local disk', freeSpace],
  EDQUOT: ['disk quota exceeded on the local disk', freeSpace],
  EROFS: ['read-only file system', writableAdvice],
  EACCES: ['permission denied', checkAccess],
  EPERM: ['operation not permitted', checkAccess],
  ENOTDIR: ['a part of the path is a file instead of a folder', checkPath],
  EISDIR: ['a folder was given instead of a file', checkPath],
  ENOENT: ['no such file or directory', checkPath],
  EIO: ['input/output error', 'Check the local disk and its cable']
}

/** Errors of sockets and processes have some of the same codes. */
const isOfFileSystem = (error: NodeJS.ErrnoException): boolean =>
  error.syscall !== undefined && error.syscall !== 'kill' && !('address' in error) && !('spawnargs' in error)

/** Like `errorText`, but replaces Node's text for a failed file system call with a plain reason and a remedy. */
export function explainedText (error: unknown): string {
  const text = errorText(error)
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    const meaning = meanings[codeOf(cause) ?? '']
    if (meaning === undefined || !isOfFileSystem(cause)) continue
    const [{ syscall, path, message }, [reason, remedy]] = [cause as NodeJS.ErrnoException, meaning]
    // Text after Node's message has its own remedy.
    const ending = text.endsWith(message) ? `. ${remedy}` : ''
    return text.replace(message, () => `${syscall}${path === undefined ? '' : ` ${path}`}: ${reason}${ending}`)
  }
  return text
}
