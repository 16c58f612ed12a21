/** Tests the resolution of DNSLink names and IPNS keys, with a mock DNS server and given DHT records. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { createIPNSRecord, marshalIPNSRecord } from 'ipns'
import { base36 } from 'multiformats/bases/base36'
import { afterAll, assert, expect, it } from 'vitest'
import type { NameSources } from '../../../node/ipfs/ipns/resolve.ts'
import { followName, resolveName } from '../../../node/ipfs/ipns/resolve.ts'
import { nameResolver } from '../../../node/ipfs/ipns/sources.ts'
import { json } from '../../../src/api/http/response.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { testCid } from '../../contract/values.ts'
import { serveApi } from '../http/serve-api.ts'
import { startDnsServer } from './dns-server.ts'

const [one, two] = [`/ipfs/${testCid(1)}`, `/ipfs/${testCid(2)}`]
const [key, otherKey] = [await generateKeyPair('Ed25519'), await generateKeyPair('Ed25519')]
const id = peerIdFromPrivateKey(key)
const name = id.toCID().toString(base36)

const server = await startDnsServer({
  '_dnslink.a.test': ['v=spf1', `dnslink=${two}`, 'dnslink=/hyper/x', `dnslink=${one}/docs/`],
  '_dnslink.xn--bcher-kva.test': ['dnslink=/ipns/a.test/v2'],
  '_dnslink.key.test': [`dnslink=/ipns/${name}/k`],
  '_dnslink.ping.test': ['dnslink=/ipns/pong.test'],
  '_dnslink.pong.test': ['dnslink=/ipns/ping.test/more'],
  '_dnslink.bad.test': ['dnslink=/ipfs/nothing'],
  '_dnslink.bare.test': ['verification', `dnslink=${testCid(1)}`],
  '_dnslink.old.test': [String(testCid(1))],
  '_dnslink.empty.test': [],
  '_dnslink.broken.test': 2,
  ...Object.fromEntries(Array.from({ length: 40 }, (_, n) => [`_dnslink.${n}.test`, [`dnslink=/ipns/${n + 1}.test`]]))
})
afterAll(() => void server.close())
const dnsServers = [`127.0.0.1:${server.address().port}`]

const record = async (value: string, sequence: number, lifetime = 3_600_000, signer: PrivateKey = key) =>
  marshalIPNSRecord(await createIPNSRecord(signer, value, sequence, lifetime))
const withRecords = (...records: Uint8Array[]): NameSources => ({ dnsServers, dht: { values: async () => records } })

it.each([
  ['a.test', `${one}/docs`],
  ['bare.test', one],
  ['old.test', one],
  ['A.test./x/y', `${one}/docs/x/y`],
  ['bücher.test/x', `${one}/docs/v2/x`]
])('resolves /ipns/%s', async (path, expected) => {
  expect(await resolveName(`/ipns/${path}`, { dnsServers })).toBe(expected)
})

it.each([
  ['missing.test', 404, 'give _dnslink.missing.test the TXT record'],
  ['empty.test', 404, 'has no DNSLink record'],
  ['broken.test', 503, 'ESERVFAIL'],
  ['ping.test', 400, 'loop: ping.test -> pong.test -> ping.test'],
  ['0.test', 400, 'more than 32 names'],
  ['bad.test', 400, 'not an IPFS path'],
  ['nothing', 400, 'neither a domain name nor an IPNS key'],
  [testCid(1).toString(), 400, 'neither a domain name nor an IPNS key'],
  ['key.test', 400, 'Set ipfs_connector.helia.network']
])('rejects /ipns/%s with %d', async (path, code, message) => {
  const failure = { code, message: expect.stringContaining(message) }
  await expect(resolveName(`/ipns/${path}`, { dnsServers })).rejects.toMatchObject(failure)
})

it('uses the newest IPNS record that is valid, and follows it to a DNSLink name', async () => {
  const sources = withRecords(
    await record(two, 1),
    await record('/ipns/a.test', 2),
    await record(two, 3, -1000),
    await record(two, 4, 3_600_000, otherKey),
    new Uint8Array([1, 2, 3])
  )
  expect(await resolveName(`/ipns/${id}`, sources)).toBe(`${one}/docs`)
  expect(await resolveName('/ipns/key.test/x', sources)).toBe(`${one}/docs/k/x`)
})

it('returns the record of the first name, and the shortest lifetimes in the chain', async () => {
  const signed = await createIPNSRecord(key, one, 1, 3_600_000, { ttlNs: 90e9 })
  const [bytes, expiresAt] = [marshalIPNSRecord(signed), Date.parse(signed.validity)]
  const sources = { dnsServers, records: async () => [bytes] }
  expect(await followName(`/ipns/${id}`, sources)).toEqual({ path: one, ttl: 90_000, expiresAt, record: bytes })
  expect(await followName('/ipns/key.test', sources)).toEqual({ path: `${one}/k`, ttl: 60_000, expiresAt })
})

it('reads a record from kubo with its credentials, and validates it', async () => {
  let served = await record(one, 1)
  const requests: string[] = []
  const { base } = await serveApi({
    fetch: async ({ url, headers }) => {
      requests.push(`${url} ${headers.get('authorization')}`)
      return json({ Type: 5, Extra: Buffer.from(served).toString('base64') })
    },
    close: () => {}
  })
  const { ipfsConnector } = defaultConfig({ peername: 'a', secret: '', ipfs: 'ipfshttp' })
  assert(ipfsConnector.kind === 'ipfshttp')
  const nodeMultiaddress = multiaddr(`/ip4/127.0.0.1/tcp/${new URL(base).port}`)
  const ipfshttp = { ...ipfsConnector.ipfshttp, nodeMultiaddress, nodeAuthorization: 'bearer:x' }
  const resolve = nameResolver({ ...ipfsConnector, ipfshttp }, undefined)
  expect(await resolve(`/ipns/${id}`, {})).toMatchObject({ path: one })
  expect(requests).toEqual([`http://localhost/api/v0/routing/get?arg=/ipns/${name} Bearer x`])
  served = await record(two, 2, 3_600_000, otherKey)
  await expect(resolve(`/ipns/${id}`, {})).rejects.toThrow('no valid IPNS record')
})

it('accepts an embedded public key only for its own name', async () => {
  const rsa = await generateKeyPair('RSA', 1024)
  const sources = withRecords(await record(one, 1, 3_600_000, rsa))
  expect(await resolveName(`/ipns/${peerIdFromPrivateKey(rsa)}`, sources)).toBe(one)
  for (const other of [name, testCid(1).multihash.bytes]) {
    const text = typeof other === 'string' ? other : base36.encode(Uint8Array.of(1, 0x72, ...other))
    await expect(resolveName(`/ipns/${text}`, sources)).rejects.toThrow('no valid IPNS record')
  }
})

it('tells an expired record from a DHT that does not respond', async () => {
  await expect(resolveName(`/ipns/${name}`, withRecords(await record(one, 1, -1000))))
    .rejects.toMatchObject({ code: 404, message: expect.stringContaining('has expired') })
  const dht = { values: async () => await Promise.reject(new Error('no DHT server responded')) }
  await expect(resolveName(`/ipns/${name}`, { dht })).rejects.toMatchObject({ code: 503 })
})
