/**
 * Shows on Windows whether the owner of a lock still runs. The owner listens on a named pipe with a random name, which
 * Windows removes when the process ends. This needs no clock, and also works after a shutdown with Fast Startup, which
 * does not reset the boot time.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { codeOf } from '../system/files.ts'
import { socketPath } from '../system/unix-socket.ts'

export interface LockPipe {
  readonly id: string
  readonly close: () => void
}

/** The time in ms to wait for a pipe whose process is too busy to accept the connection. */
const timeout = 2000

const pathOf = (id: string): string => socketPath(`/unix/pinswarm-lock-${id}`)

export const isPipeId = (value: unknown): value is string => typeof value === 'string' && /^[\da-f]{32}$/.test(value)

/** Creates a pipe that does not keep the process running. Returns undefined on other systems, or if that fails. */
export async function openLockPipe (): Promise<LockPipe | undefined> {
  if (process.platform !== 'win32') return undefined
  const id = randomBytes(16).toString('hex')
  // The listener for errors keeps a failed `accept` from ending the process.
  const server = createServer((socket) => socket.destroy()).on('error', () => {}).unref()
  try {
    await once(server.listen({ path: pathOf(id), exclusive: true }), 'listening')
    return { id, close: () => void server.close() }
  } catch {
    return undefined
  }
}

/** Returns true only if the pipe is known not to exist. Another user's pipe, for example, refuses the connection. */
export async function isPipeGone (id: string): Promise<boolean> {
  const socket = connect(pathOf(id))
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(timeout) })
    return false
  } catch (error) {
    return codeOf(error) === 'ENOENT'
  } finally {
    socket.destroy()
  }
}
