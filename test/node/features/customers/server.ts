/** A real server with a password and a gateway, which issues upload tokens. */
import { join } from 'node:path'
import { expect, onTestFinished, vi } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { folderAt } from '../../../../node/folder/folder.ts'
import { readLocalToken } from '../../../../node/folder/local-tokens.ts'
import { createNodePeer } from '../../../../node/peer.ts'
import { ClusterClient } from '../../../../src/api/client.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const anyPort = '/ip4/127.0.0.1/tcp/0'
export const withLogin = { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'root:password' }
export const grant = { owner: 'ana', scopes: ['publish', 'share'], maxBytes: 1_000_000 } as const

export const serverEnvironment = {
  CLUSTER_MDNSINTERVAL: '0s',
  CLUSTER_LISTENMULTIADDRESS: anyPort,
  CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort,
  CLUSTER_GATEWAY_LISTENMULTIADDRESS: anyPort
}

export async function startServer (more: Record<string, string> = withLogin) {
  const folder = join(await temporaryFolder(), 'peer')
  const environment = { ...serverEnvironment, ...more }
  const peer = await createNodePeer({ folder, environment })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const url = `http://127.0.0.1:${peer.restAddresses()[0]?.split('/').at(-1)}`
  const as = (token = ''): ClusterClient => new ClusterClient({ url, credentials: { token } })
  const admin = as(await readLocalToken(folderAt(folder), 'admin'))
  await vi.waitFor(async () => expect(await admin.metrics('freespace')).toHaveLength(1), 30_000)
  const user = async (owner: string) => as((await admin.tokens.create({ ...grant, owner })).token)
  const service = async (line: string, env = {}) =>
    await runInProcess(runService, line.split(' '), { env: { IPFS_CLUSTER_PATH: folder, ...environment, ...env } })
  return { folder, admin, as, user, service }
}
