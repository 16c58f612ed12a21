/** Runs the locally installed kubo for tests, listening only on loopback. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { initKubo, kuboEnv } from '../../../kubo/repository.ts'
import { freePort } from '../../../ports.ts'
import { end } from '../../../processes.ts'

export interface KuboDaemon {
  readonly folder: string
  readonly ports: { readonly api: number, readonly swarm: number }
  readonly api: Multiaddr
  /** Stops the daemon and deletes its folder, unless `keep` is set for a restart. */
  readonly stop: (options?: { readonly keep?: boolean }) => Promise<void>
}

/**
 * Starts kubo. If `earlier` is given, the new daemon reuses that daemon's folder and ports. If `home` is given, kubo
 * runs with that home folder and gets its repository from `--repo-dir`.
 */
export async function startKubo (earlier?: KuboDaemon, home?: string): Promise<KuboDaemon> {
  const folder = earlier?.folder ?? await mkdtemp(join(tmpdir(), 'pinswarm-kubo-'))
  const ports = earlier?.ports ?? { api: await freePort(), swarm: await freePort() }
  if (earlier === undefined) {
    await initKubo(folder, [
      ['Addresses.API', `/ip4/127.0.0.1/tcp/${ports.api}`],
      ['Addresses.Swarm', [`/ip4/127.0.0.1/tcp/${ports.swarm}`, '/ip4/127.0.0.1/tcp/0/ws']]
    ])
  }
  const env = { ...process.env, ...kuboEnv(folder), ...home === undefined ? {} : { HOME: home, IPFS_PATH: '' } }
  const args = home === undefined ? ['daemon'] : ['--repo-dir', folder, 'daemon']
  const daemon = spawn('ipfs', args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
  const exited = Promise.withResolvers<void>()
  daemon.once('exit', () => {
    exited.resolve()
  })
  const ready = Promise.withResolvers<void>()
  let output = ''
  const read = (chunk: Buffer): void => {
    output += chunk.toString()
    if (output.includes('Daemon is ready')) ready.resolve()
  }
  daemon.stdout.on('data', read)
  daemon.stderr.on('data', read)
  await Promise.race([
    ready.promise,
    exited.promise.then(() => {
      throw new Error(`kubo exited: ${output}`)
    })
  ])
  return {
    folder,
    ports,
    api: multiaddr(`/ip4/127.0.0.1/tcp/${ports.api}`),
    stop: async ({ keep = false } = {}) => {
      await end(daemon)
      if (!keep) await rm(folder, { recursive: true, force: true })
    }
  }
}
