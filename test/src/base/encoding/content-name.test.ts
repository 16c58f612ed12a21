/** Tests the parsing of user-supplied CIDs, paths, peer IDs and sizes. */
import { base10 } from 'multiformats/bases/base10'
import { base16upper } from 'multiformats/bases/base16'
import { base32hexpadupper, base32pad, base32upper } from 'multiformats/bases/base32'
import { base36, base36upper } from 'multiformats/bases/base36'
import { base58btc } from 'multiformats/bases/base58'
import { base64pad, base64urlpad } from 'multiformats/bases/base64'
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { contentPathOf, decodeCid, readContentName } from '../../../../src/base/encoding/content-name.ts'
import { readPeerId } from '../../../../src/base/input/peer-id.ts'
import { lacksUnit, readSize } from '../../../../src/base/input/size.ts'

const text = 'bafybeibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq'
const cid = CID.parse(text)
const old = 'QmRN6wdp1S2A5EtjW9A3M1vKSBuQQGcgvuhoMUoEz4iiT5'

describe('CID parsing', () => {
  it.each([
    base10,
    base16upper,
    base32hexpadupper,
    base32pad,
    base32upper,
    base36,
    base36upper,
    base58btc,
    base64pad,
    base64urlpad
  ])('parses a CID in $name', (base) => {
    expect(decodeCid(base.encode(cid.bytes)).equals(cid)).toBe(true)
  })

  it.each([
    text.toUpperCase(),
    `${text}\n`,
    ` ${text}\r\n`,
    `"${text}"`,
    `<${text}>`,
    `${text}/`,
    `/ipfs/${text}/`,
    `//ipfs//${text}`,
    `ipfs/${text}`,
    `ipfs://${text}`,
    `IPFS://${text}/`,
    `ipfs:/ipfs/${text}`,
    `ipfs://ipfs/${text}`,
    `dweb:/ipfs/${text}`,
    `web+ipfs://${text}`,
    `https://ipfs.io/ipfs/${text}`,
    `http://127.0.0.1:8080/ipfs/${text}/?filename=a%20b.jpg#page=2`,
    `https://${text}.ipfs.dweb.link/`,
    `http://${text.toUpperCase()}.ipfs.localhost:8080`,
    `${text}.ipfs.dweb.link`,
    `ipfs.io/ipfs/${text}`,
    `localhost:8080/ipfs/${text}`
  ])('extracts the CID from %j', (written) => {
    expect(decodeCid(written).toString()).toBe(text)
    expect(contentPathOf(readContentName(written))).toBe(`/ipfs/${text}`)
  })

  it('rejects invalid CIDs with a specific reason', () => {
    const reasons: ReadonlyArray<readonly [string, string]> = [
      ['Q', 'invalid cid: cid too short'],
      ['hello', 'invalid cid:'],
      ['!nothing', 'invalid cid: selected encoding not supported'],
      [text.slice(0, -2), 'invalid cid:'],
      [old.toLowerCase(), 'its case was changed'],
      [`${text}/photo.jpg`, 'is a path, not a CID'],
      ['/ipns/docs.ipfs.tech', 'is an IPNS name, not a CID'],
      ['https://example.org/photos', 'is not a gateway URL'],
      [`/ipfs/`, 'path does not have enough components'],
      ['/etc/passwd', 'unknown namespace'],
      ['https://ipfs.io/ipfs/%zz', 'invalid percent-encoding'],
      [`z${'2'.repeat(2000)}`, 'invalid cid: too long (2001 characters)']
    ]
    for (const [given, reason] of reasons) expect(() => decodeCid(given), given).toThrow(reason)
  })
})

it.each([
  [`${old}/docs/read me.md`, `/ipfs/${old}/docs/read me.md`],
  [`https://ipfs.io/ipfs/${old}/docs/read%20me.md`, `/ipfs/${old}/docs/read me.md`],
  [`https://${text}.ipfs.dweb.link/a/b?x=1`, `/ipfs/${text}/a/b`],
  ['/ipns/docs.ipfs.tech/concepts/', '/ipns/docs.ipfs.tech/concepts'],
  ['ipns://docs.ipfs.tech', '/ipns/docs.ipfs.tech'],
  ['https://en-wikipedia--on--ipfs-org.ipns.dweb.link/wiki/', '/ipns/en.wikipedia-on-ipfs.org/wiki'],
  ['http://en.wikipedia-on-ipfs.org.ipns.localhost:8080/', '/ipns/en.wikipedia-on-ipfs.org'],
  [
    `https://k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8.ipns.dweb.link`,
    '/ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8'
  ],
  [`/ipld/${text}/links/0`, `/ipld/${text}/links/0`]
])('parses %j as the path %j', (written, path) => {
  expect(contentPathOf(readContentName(written))).toBe(path)
})

describe('peer ID parsing', () => {
  const peer = '12D3KooWPiDh9E4K8yjajaQiSVnRgqgHt576edPwURmUs2bdpQyD'
  it('accepts a peer ID with whitespace, in a multiaddr or as a CID', () => {
    const key = `k${base36.encode(CID.createV1(0x72, CID.parse(old).multihash).bytes).slice(1)}`
    expect([peer, ` ${peer}\n`, `/p2p/${peer}`, `/ip4/10.0.0.5/tcp/9096/p2p/${peer}/`, old].map(readPeerId)).toEqual([
      peer,
      peer,
      peer,
      peer,
      old
    ])
    expect(readPeerId(key)).toBe(CID.parse(key, base36).toString())
  })

  it('rejects truncated and invalid peer IDs', () => {
    for (const cut of [peer.slice(0, -1), peer.slice(1), old.slice(0, 45), text, '', 'node-1']) {
      expect(() => readPeerId(cut), cut).toThrow()
    }
  })
})

it('parses human-readable sizes', () => {
  const sizes: ReadonlyArray<readonly [string, number | undefined]> = [
    ['75g', 75e9],
    ['75 GB', 75e9],
    ['2T', 2e12],
    ['512MiB', 512 * 2 ** 20],
    ['1.5 TB', 1.5e12],
    ['1,5 TB', 1.5e12],
    ['10 gib', 10 * 2 ** 30],
    ['100', 100],
    ['100 bytes', 100],
    ['1Ki', 1024],
    ['.5k', 500],
    ['', undefined],
    ['GB', undefined],
    ['-1GB', undefined],
    ['10 GB free', undefined],
    ['10ZB', undefined],
    ['i', undefined],
    ['5iB', undefined],
    ['9999999PB', undefined]
  ]
  for (const [written, bytes] of sizes) expect(readSize(written), written).toBe(bytes)
  expect(['75', ' 500 ', '75GB', '80000000000'].map(lacksUnit)).toEqual([true, true, false, false])
})
