/** Tests the compact denylist format. The hashed rules are computed here, as the specification describes them. */
import { blake3 } from '@noble/hashes/blake3.js'
import { base36 } from 'multiformats/bases/base36'
import { base58btc } from 'multiformats/bases/base58'
import { CID } from 'multiformats/cid'
import { createHash } from 'node:crypto'
import { expect, it } from 'vitest'
import { ipnsRootOf } from '../../../../src/features/sharing/denylists/denylist.ts'
import { readDenylist } from '../../../../src/features/sharing/denylists/read-denylist.ts'
import { testCid, testPeer } from '../../../contract/values.ts'

const v1 = CID.createV1(0x70, testCid(1).multihash)
const [v0, raw, key] = [v1.toV0().toString(), CID.createV1(0x55, v1.multihash).toString(), testPeer(1)]
const sha256 = (text: string): Buffer => createHash('sha256').update(text).digest()
const modern = (text: string): string => `//${base58btc.baseEncode(Uint8Array.of(0x12, 32, ...sha256(text)))}`
const legacy = (text: string): string => `//${sha256(text).toString('hex')}`
const read = async (text: string) => await readDenylist([Buffer.from(text)])

it.each<[rules: string, denied: string[], allowed: string[]]>([
  [`/ipfs/${v0}`, [`/ipfs/${v1}`, `/ipfs/${raw}`], [`/ipfs/${v1}/a`, `/ipfs/${testCid(2)}`]],
  [`/ipfs/${v1}/a%20b/ hint:value`, [`/ipfs/${v0}/a b`], [`/ipfs/${v0}`, `/ipfs/${v0}/a b/c`, `/ipfs/${v0}/a`]],
  [`/ipfs/${v1}/*`, [`/ipfs/${v0}`, `/ipfs/${v0}/a/b`], []],
  [`/ipfs/${v1}/ab/*`, [`/ipfs/${v0}/ab`, `/ipfs/${v0}/abc`, `/ipfs/${v0}/ab/c`], [`/ipfs/${v0}/a`, `/ipfs/${v0}`]],
  [`/ipfs/${v1}/a*\n!/ipfs/${v0}/ab\n!/ipfs/${v0}/a/c*`, [`/ipfs/${v0}/abc`], [`/ipfs/${v0}/ab`, `/ipfs/${v0}/a/cd`]],
  [`!/ipfs/${v0}/ab\n/ipfs/${v1}/a*`, [`/ipfs/${v0}/ab`], []],
  [`${modern(v0)}\n!/ipfs/${v1}`, [], [`/ipfs/${v0}`]],
  [`/ipfs/${v1}\n!${legacy(`${v1}/`)}`, [`/ipfs/${raw}`], [`/ipfs/${v0}`]],
  ['/ipns/Example.org\n/ipns/b.example/a', ['/ipns/example.org', '/ipns/b.example/a'], ['/ipns/b.example']],
  [`/ipns/${key}`, [`/ipns/${key.toCID().toString(base36)}`], [`/ipns/${testPeer(2)}`]],
  [modern(`${v0}/a/b`), [`/ipfs/${raw}/a/b`], [`/ipfs/${v0}`, `/ipfs/${v0}/a`]],
  [`${modern('/ipns/example.org')}\n${modern(key.toString())}`, ['/ipns/example.org', `/ipns/${key}`], []],
  [`//${base58btc.baseEncode(Uint8Array.of(0x1e, 32, ...blake3(Buffer.from(`${v0}/a`))))}`, [`/ipfs/${v1}/a`], []],
  [`${legacy(`${v1}/`)}\n${legacy(`${v1}/a`)}`, [`/ipfs/${v0}`, `/ipfs/${v1}/a`], [`/ipfs/${raw}`, `/ipfs/${v0}/b`]],
  [`${legacy('example.org/')}\n${legacy(`${key.toCID()}/`)}`, ['/ipns/example.org', `/ipns/${key}`], []],
  [
    `\uFEFFversion: 1\r\nother: [1]\r\n---\r\n\r\n# /ipfs/${v0}\r\n/ipfs/${v0}/a\r\n`,
    [`/ipfs/${v0}/a`],
    [`/ipfs/${v0}`]
  ]
])('%j', async (rules, denied, allowed) => {
  const { list, skipped } = await read(rules)
  const verdicts = await Promise.all([...denied, ...allowed].map(async (text) => {
    const [, namespace, name = '', ...path] = text.split('/')
    return await list.verdictOf(namespace === 'ipfs' ? CID.parse(name) : ipnsRootOf(name), path.join('/')) === true
  }))
  expect([skipped, verdicts]).toEqual([0, [...denied.map(() => true), ...allowed.map(() => false)]])
})

it('skips invalid lines, and refuses an invalid header or an overlong line', async () => {
  const { list, ...faults } = await read(`name: a\n---\n/ipfs/${v0}\n/ipfs/nothing\n${v0}\n//Qm\n/ipfs/${v0}/%zz`)
  expect([list.size, faults]).toEqual([1, { skipped: 4, firstFault: expect.stringMatching(/^line 4: /) }])
  await expect(read('version: 2\n---\n')).rejects.toThrow('only version 1')
  await expect(read('a: [\n---\n')).rejects.toThrow('not valid YAML')
  await expect(read(`/ipfs/${v0}\n---\n`)).rejects.toThrow('not a header')
  await expect(read('#'.repeat(2 ** 21))).rejects.toThrow('longer than 2 MiB')
})

it('finds every rule of a long list without a header, whatever its chunks are', async () => {
  const bytes = Buffer.from(Array.from({ length: 30_000 }, (_, at) => legacy(`${v1}/${2 * at}`)).join('\n'))
  const chunks = Array.from({ length: bytes.length / 999 + 1 }, (_, at) => bytes.subarray(999 * at, 999 * (at + 1)))
  const { list } = await readDenylist(chunks)
  const verdicts = await Promise.all(Array.from({ length: 60_000 }, async (_, at) => await list.verdictOf(v1, `${at}`)))
  expect(verdicts.every((verdict, at) => verdict === (at % 2 === 0 || undefined))).toBe(true)
})
