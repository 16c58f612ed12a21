/** Starts daemons that end with the test. */
import { randomBytes } from 'node:crypto'
import { expect, onTestFinished } from 'vitest'
import { ClusterClient } from '../../../src/api/client.ts'
import { createPeerProcess, type PeerSettings } from '../../processes.ts'
import { type DaemonProcess } from '../programs.ts'

export const eventually = { timeout: 90_000, interval: 250 }
const secret = randomBytes(32).toString('hex')

export async function started<T extends DaemonProcess> (daemon: T, args?: readonly string[]): Promise<T> {
  onTestFinished(async () => {
    await daemon.stop('SIGKILL')
    await daemon.remove()
  })
  await daemon.start(args)
  return daemon
}

export async function startPeer (settings: Omit<PeerSettings, 'secret'>, args?: readonly string[]) {
  const peer = await started(await createPeerProcess({ ...settings, secret }), args)
  const client = new ClusterClient({ url: peer.base })
  await expect.poll(() => client.lacking(), eventually).toEqual([])
  return { ...peer, client }
}
