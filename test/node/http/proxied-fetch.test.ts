/** Checks that the CLI programs honor HTTP_PROXY, HTTPS_PROXY and NO_PROXY as the Go programs do. */
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import type { Server } from 'node:http'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo, Socket } from 'node:net'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { parseHosts } from '../../../node/commands/ctl/endpoints.ts'
import { runService } from '../../../node/commands/service/program.ts'
import { nodeTransport } from '../../../node/http/client-transport.ts'
import { proxyFor } from '../../../node/http/proxy-rules.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { configText, encodeConfig } from '../../../src/config/encode.ts'
import { run } from '../../processes.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { certificate } from './certificate.ts'

describe('proxy selection', () => {
  const proxies = { HTTP_PROXY: 'web-proxy:3128', HTTPS_PROXY: 'http://ana:pw@tls-proxy:3129' }
  const route = (url: string, environment: Record<string, string>): string =>
    proxyFor(new URL(url), environment)?.host ?? 'direct'

  it('selects the proxy from HTTP_PROXY or HTTPS_PROXY according to the URL scheme', () => {
    expect([route('http://example.com', proxies), route('https://example.com', proxies)]).toEqual([
      'web-proxy:3128',
      'tls-proxy:3129'
    ])
    expect(route('http://example.com', { HTTP_PROXY: '', http_proxy: 'small:1' })).toBe('small:1')
    expect(route('http://example.com', { HTTPS_PROXY: 'x:1' })).toBe('direct')
    expect(() => route('http://example.com', { HTTP_PROXY: 'http://[' })).toThrow(
      'HTTP_PROXY is not a valid proxy URL'
    )
    expect(() => route('http://example.com', { ...proxies, REQUEST_METHOD: 'GET' })).toThrow('CGI')
  })

  it('never uses a proxy for loopback hosts', () => {
    for (const host of ['localhost', '127.0.0.1:8080', '127.1.2.3', '[::1]:5001']) {
      expect(route(`http://${host}/`, proxies)).toBe('direct')
    }
  })

  it.each([
    ['*', ['http://example.com', 'http://10.0.0.1'], []],
    [
      'example.com',
      ['http://example.com', 'https://a.b.example.com', 'http://EXAMPLE.com'],
      ['http://notexample.com', 'http://example.com.org']
    ],
    [
      '.example.com, *.example.org',
      ['http://a.example.com', 'http://a.example.org'],
      ['http://example.com', 'http://example.org']
    ],
    [
      'example.com:8080,example.org:443',
      ['http://example.com:8080', 'https://example.org'],
      ['http://example.com', 'http://example.org']
    ],
    [
      '10.0.0.0/8,fd00::/8',
      ['http://10.9.8.7', 'http://[fd12::1]'],
      ['http://11.0.0.1', 'http://[fe80::1]', 'http://ten.example']
    ],
    [
      '192.168.1.5:81,[2001:db8::1]:80,2001:db8::2',
      ['http://192.168.1.5:81', 'http://[2001:db8::1]', 'http://[2001:db8::2]:99'],
      ['http://192.168.1.5', 'http://[2001:db8::1]:81']
    ],
    [',/,:80,x/y', [], ['http://example.com', 'http://10.0.0.1']]
  ])('bypasses the proxy only for hosts that match NO_PROXY=%s', (noProxy, direct, proxied) => {
    const environment = { ...proxies, NO_PROXY: noProxy }
    for (const url of direct) expect(route(url, environment), url).toBe('direct')
    for (const url of proxied) expect(route(url, environment), url).not.toBe('direct')
  })
})

describe('CLI programs behind a proxy', () => {
  const requests: string[] = []
  let proxy: Server
  let files: Server
  let port = 0
  let folder = ''
  let env: Record<string, string> = {}
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'pinswarm-proxy-'))
    const tls = certificate('files.invalid')
    await writeFile(join(folder, 'cert.pem'), tls.cert)
    files = createTlsServer(tls, (request, response) => {
      response.end(`${request.url ?? ''} from afar`)
    }).listen(0, '127.0.0.1')
    proxy = createServer((request, response) => {
      requests.push(`${request.method ?? ''} ${request.url ?? ''} ${request.headers['proxy-authorization'] ?? ''}`)
      if (request.method === 'POST') {
        void text(request).then((body) => {
          requests.push(body.includes('from afar') ? 'with the content' : body)
          response.end('{}')
        })
      } else if (request.url?.endsWith('/moved') === true) {
        response.writeHead(302, { location: 'http://elsewhere.invalid/service.json' }).end()
      } else {
        response.end(
          configText(encodeConfig(defaultConfig({ peername: 'from afar', secret: 'ab'.repeat(32), ipfs: 'ipfshttp' })))
        )
      }
    }).listen(0, '127.0.0.1')
    await Promise.all([once(proxy, 'listening'), once(files, 'listening')])
    proxy.on('connect', (request, socket: Socket) => {
      requests.push(`CONNECT ${request.url ?? ''}`)
      if (request.url !== 'files.invalid:443') {
        socket.end('HTTP/1.1 502 no\r\n\r\n')
        return
      }
      const onward = connect((files.address() as AddressInfo).port, '127.0.0.1', () => {
        socket.write('HTTP/1.1 200 yes\r\n\r\n')
      })
      pipeline(socket, onward, socket, () => {})
    })
    port = (proxy.address() as AddressInfo).port
    const address = `http://ana:pw@127.0.0.1:${port}`
    env = {
      IPFS_CLUSTER_PATH: join(folder, 'peer'),
      HTTP_PROXY: address,
      HTTPS_PROXY: address,
      NODE_EXTRA_CA_CERTS: join(folder, 'cert.pem')
    }
  })
  afterAll(async () => {
    proxy.close()
    files.close()
    await rm(folder, { recursive: true, force: true })
  })

  it('fetch a remote configuration through the proxy, following redirects', async () => {
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
    onTestFinished(() => {
      vi.unstubAllEnvs()
    })
    expect(await runInProcess(runService, ['init', 'http://config.invalid/moved'], { env })).toMatchObject({ code: 0 })
    const authorization = `Basic ${btoa('ana:pw')}`
    for (const command of [['config', 'export'], ['identity', 'new']]) {
      expect(await runInProcess(runService, command, { env })).toMatchObject({ code: 0 })
      expect(requests.splice(0)).toEqual([
        `GET http://config.invalid/moved ${authorization}`,
        `GET http://elsewhere.invalid/service.json ${authorization}`
      ])
    }
  })

  it('fetch a URL passed to `add` through the proxy, but connect to a local API directly', async () => {
    await run('ipfs-cluster-ctl', ['--host', `/ip4/127.0.0.1/tcp/${port}`, 'add', 'https://files.invalid/a'], { env })
    // The headers of the upload come first if the download is slow to start.
    expect(requests.splice(0, 2).toSorted()).toEqual([
      'CONNECT files.invalid:443',
      expect.stringMatching(/^POST \/add/)
    ])
    expect(requests.splice(0)).toEqual([
      'with the content',
      'POST /pinset/repair ',
      expect.stringContaining('cids')
    ])
    await run('ipfs-cluster-ctl', ['--host', `/ip4/127.0.0.1/tcp/${port}`, 'id'], { env })
    expect(requests.splice(0)).toEqual(['GET /id '])
  })

  it('fall back to the proxy if a direct connection to the API fails', async () => {
    const hosts = '/ip4/10.1.2.3/tcp/9094,/ip6/fd00::1/tcp/9094,/ip4/127.0.0.1/tcp/9094,/unix/a'
    const endpoints = await parseHosts(hosts, false, undefined, {
      HTTP_PROXY: 'web-proxy:3128',
      NO_PROXY: '10.0.0.0/8'
    })
    expect(
      endpoints.map((endpoint) =>
        'proxy' in endpoint ? `${endpoint.host} by ${endpoint.proxy.host}` : 'host' in endpoint ? endpoint.host : ''
      )
    ).toEqual(['10.1.2.3', 'fd00::1', '127.0.0.1', '', 'fd00::1 by web-proxy:3128'])
    const proxiedClient = (protocol: 'http' | 'https', proxy = `http://ana:pw@127.0.0.1:${port}`): ClusterClient =>
      new ClusterClient({
        transport: nodeTransport({
          endpoints: [
            { protocol, host: '127.0.0.1', port: 1 },
            { protocol, host: 'member.invalid', port: 9094, proxy: new URL(proxy) }
          ]
        })
      })
    expect((await proxiedClient('http').json.id())['cluster']).toBeDefined()
    expect(requests.splice(0)).toEqual([`GET http://member.invalid:9094/id Basic ${btoa('ana:pw')}`])
    await expect(proxiedClient('https').json.id()).rejects.toThrow(
      /ECONNREFUSED.*; via proxy 127\.0\.0\.1:\d+: .*502/
    )
    expect(requests.splice(0)).toEqual(['CONNECT member.invalid:9094'])
    await expect(proxiedClient('http', 'http://127.0.0.1:1').json.id()).rejects.toThrow(
      'via proxy 127.0.0.1:1: connect ECONNREFUSED'
    )
  })
})
