import { onTestFinished } from 'vitest'
import { createHttpServer, type HttpServerOptions } from '../../../node/http/server.ts'
import { silentLogger } from '../../../src/base/component.ts'

/** Serves the API on a free loopback port until the test ends. */
export async function serveApi (
  api: Parameters<typeof createHttpServer>[0]['api'],
  options: Partial<HttpServerOptions> = {}
) {
  const server = createHttpServer(
    { api, logger: silentLogger },
    { listen: ['/ip4/127.0.0.1/tcp/0'], accessLog: () => {}, stopTimeout: 200, ...options }
  )
  await server.start()
  onTestFinished(() => server.stop())
  const port = Number(server.addresses().find((address) => address.includes('/tcp/'))?.split('/')[4])
  return { server, port, host: `/ip4/127.0.0.1/tcp/${port}`, base: `http://127.0.0.1:${port}` }
}
