/** Tests TLS certificate renewal while the API runs. Certificates last for weeks, but peers run for months. */
import { multiaddr } from '@multiformats/multiaddr'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openHttpApi } from '../../../node/apis/http-api.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { createApi } from '../../../src/api/api.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { certificate } from '../http/certificate.ts'
import { temporaryFolder } from '../temporary-folder.ts'

test('serves a renewed certificate once its matching key is also present', async () => {
  const folder = await temporaryFolder()
  const write = async (name: 'cert' | 'key', text: string): Promise<void> => {
    await writeFile(join(folder, `${name}.pem`), text)
  }
  const [old, renewed] = [certificate(), certificate()]
  await write('cert', old.cert)
  await write('key', old.key)
  const { restapi } = defaultConfig({ peername: 'a', secret: '', ipfs: 'helia' }).api
  if (restapi === undefined) throw new Error('missing restapi section')
  const config = {
    ...restapi,
    sslCertFile: 'cert.pem',
    sslKeyFile: 'key.pem',
    httpListenMultiaddress: [multiaddr('/ip4/127.0.0.1/tcp/0')]
  }
  const server = await openHttpApi('restapi', config, {
    folder: folderAt(folder),
    logger: silentLogger,
    credentials: () => ({})
  }, (options) => createApi(new MemoryCluster(), options))
  await server.start()
  onTestFinished(() => server.stop())

  const servedFingerprint = async (): Promise<string> => {
    const socket = connect({
      port: Number(server.addresses()[0]?.split('/')[4]),
      host: '127.0.0.1',
      rejectUnauthorized: false
    })
    await once(socket, 'secureConnect')
    const { fingerprint256 } = socket.getPeerCertificate()
    socket.destroy()
    return fingerprint256
  }
  const first = await servedFingerprint()
  await write('cert', renewed.cert)
  for (let count = 0; count < 5; count++) expect(await servedFingerprint()).toBe(first)
  await write('key', renewed.key)
  await vi.waitFor(async () => {
    expect(await servedFingerprint()).not.toBe(first)
  })
})
