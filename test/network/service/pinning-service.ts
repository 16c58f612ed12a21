/** A server that accepts the pins of customers, with the settings in the manual. */
import { onTestFinished } from 'vitest'
import { editConfig } from '../../processes.ts'
import { Daemon } from '../daemon.ts'
import { Internet } from '../internet.ts'

export async function startPinningService (bootstrapperOf?: (internet: Internet) => Promise<string>) {
  const internet = await Internet.create()
  onTestFinished(async () => await internet.remove())
  const { host, ip4 } = await internet.server('store')
  const server = new Daemon(internet, host, { CLUSTER_CREDENTIALS: 'operator:a-long-password' })
  await server.service('init', '--ipfs=helia')
  const bootstrap = bootstrapperOf === undefined ? [] : [await bootstrapperOf(internet)]
  await editConfig(server, 'ipfs_connector.helia', { network: 'public', announce: true, bootstrap })
  for (const [api, port] of [['restapi', 9094], ['pinsvcapi', 9097]] as const) {
    await editConfig(server, `api.${api}`, {
      http_listen_multiaddress: `/ip4/0.0.0.0/tcp/${port}`,
      basic_auth_credentials: { operator: 'a-long-password' }
    })
  }
  await server.start('service', 'daemon')
  const tokenOf = async (owner: string, scopes = 'publish'): Promise<string> =>
    (await server.run(['pinswarm', 'token', 'create', owner, `--scope=${scopes}`, '--max-bytes=100MB'])).trim()
  return { internet, server, ip4, url: `http://${ip4}:9097`, tokenOf }
}
