import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { kuboAuthHeader } from '../../../../../src/content/ipfs/kubo/auth.ts'
import type { KuboRequest } from '../../../../../src/content/ipfs/kubo/http.ts'
import { KuboConnector } from '../../../../../src/content/ipfs/kubo/kubo.ts'

it.each([
  // The expected headers match those of ConvertAuthSecret in kubo's config package.
  ['bearer:secret-token', 'Bearer secret-token'],
  ['secret-token', 'Bearer secret-token'],
  ['bearer:a:b', 'Bearer a:b'],
  ['basic:user:pass', 'Basic dXNlcjpwYXNz'],
  ['basic:dXNlcjpwYXNz', 'Basic dXNlcjpwYXNz'],
  ['basic:ü:p:q', 'Basic w7w6cDpx'],
  ['', undefined],
  ['digest:x', undefined],
  ['basic:', undefined],
  ['bearer:two words', undefined],
  ['a\nb', undefined],
  ['bearer:\u00fc', undefined]
])('converts the secret %j to the header %j', (secret, header) => {
  expect(kuboAuthHeader(secret)).toBe(header)
})

const deniedRequest = async (
  authorization?: string
): Promise<{ readonly text: string, readonly sent: ReadonlyArray<KuboRequest['authorization']> }> => {
  const sent: Array<KuboRequest['authorization']> = []
  const kubo = new KuboConnector(
    multiaddr('/ip4/127.0.0.1/tcp/5001'),
    { logger: silentLogger },
    {
      authorization,
      post: async (_url, request) => {
        sent.push(request.authorization)
        return {
          status: 403,
          body: (async function* () {
            yield new TextEncoder().encode('Kubo RPC Access Denied.')
          })()
        }
      }
    }
  )
  return {
    text: await kubo.id().then(
      () => '',
      (error: unknown) => error instanceof Error ? `${error.stack} ${JSON.stringify(error)}` : ''
    ),
    sent
  }
}

it('names the configuration key in an authorization error, and never the secret', async () => {
  const without = await deniedRequest()
  expect(without.text).toContain(
    "Kubo RPC Access Denied. Set ipfs_connector.ipfshttp.node_authorization to credentials from kubo's API.Authorizations"
  )
  expect(without.sent).toEqual([undefined])
  const wrong = await deniedRequest('basic:ana:topsecret')
  expect(wrong.text).toContain(
    'The credentials in ipfs_connector.ipfshttp.node_authorization are not in API.Authorizations'
  )
  expect(wrong.sent).toEqual(['Basic YW5hOnRvcHNlY3JldA=='])
  expect(wrong.text).not.toMatch(/topsecret|YW5hOnRvcHNlY3JldA/)
  await expect(deniedRequest('digest:topsecret')).rejects.toThrow(
    /^ipfs_connector\.ipfshttp\.node_authorization: must be (?!.*topsecret)/
  )
})

it('rejects a Unix socket address unless a custom `post` function is provided', () => {
  expect(() => new KuboConnector(multiaddr('/unix/%2Frun%2Fkubo.sock'), { logger: silentLogger })).toThrow(
    'ipfs_connector.ipfshttp.node_multiaddress: `fetch` does not support Unix sockets'
  )
})
