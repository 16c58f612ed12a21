/**
 * Finds TCP ports for the programs that tests start. A port must stay free until its program binds it, and while that
 * program restarts. So the ports are below the ephemeral range, and below those that pinswarm selects itself. Each
 * process reserves a block of them by listening on its first port, so concurrent workers and test runs get different
 * ports.
 */
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'

const firstPort = 10_240
export const lastTestPort = 19_967
const blockSize = 64
const blockCount = (lastTestPort + 1 - firstPort) / blockSize
/** A process releases older blocks, because no test has this many blocks' worth of ports in use. */
const maxBlocks = 8

/** Returns undefined if the port is in use. */
async function bind (port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1')
  return await once(server, 'listening').then(() => server, () => undefined)
}

async function reserveBlock (): Promise<{ readonly start: number, readonly lock: Server }> {
  const offset = randomInt(blockCount)
  for (let index = 0; index < blockCount; index++) {
    const start = firstPort + (offset + index) % blockCount * blockSize
    const lock = await bind(start)
    if (lock !== undefined) return { start, lock: lock.unref() }
  }
  throw new Error(`no block of ports between ${firstPort} and ${lastTestPort} is free. Run fewer tests at once`)
}

async function* freePorts (): AsyncGenerator<number, never> {
  const locks: Server[] = []
  for (;;) {
    const { start, lock } = await reserveBlock()
    if (locks.push(lock) > maxBlocks) locks.shift()?.close()
    for (let port = start + 1; port < start + blockSize; port++) {
      const probe = await bind(port)
      if (probe === undefined) continue
      await once(probe.close(), 'close')
      yield port
    }
  }
}

const ports = freePorts()

/** Returns a free TCP port that no other caller gets, in this process or another one. */
export const freePort = async (): Promise<number> => (await ports.next()).value
