import { expect, it } from 'vitest'
import { httpsAddress } from '../../../../node/features/sharing/announcing.ts'

it.each([
  ['https://files.example.com/', '/dns/files.example.com/tcp/443/tls/http'],
  ['https://files.example.com.:8443', '/dns/files.example.com/tcp/8443/tls/http'],
  ['https://11.1.0.2', '/ip4/11.1.0.2/tcp/443/tls/http'],
  ['https://[2a00:1::2]', '/ip6/2a00:1::2/tcp/443/tls/http'],
  ['https://192.168.1.2', undefined],
  ['https://localhost', undefined],
  ['http://files.example.com', undefined],
  ['', undefined]
])('announces the gateway at %j as %s', (url, address) => {
  expect(httpsAddress(url)?.toString()).toBe(address)
})
