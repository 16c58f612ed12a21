/**
 * Tests that join links round-trip, that invalid links are rejected with a reason, and that errors never contain the
 * secret.
 */
import { multiaddr } from '@multiformats/multiaddr'
import * as fc from 'fast-check'
import { base64url } from 'multiformats/bases/base64'
import { describe, expect, it } from 'vitest'
import type { JoinLink } from '../../../../src/network/join/join-link.ts'
import { decodeJoinLink, encodeJoinFragment, InvalidJoinLinkError } from '../../../../src/network/join/join-link.ts'
import { testPeer } from '../../../contract/values.ts'
import { decodeJoinLink as decodeAs030 } from './decoder-0.3.0.ts'

const secret = 'ab'.repeat(32)
const link: JoinLink = {
  clusterName: 'my cluster',
  inviter: 'home-nas',
  secret,
  addresses: [multiaddr(`/dns4/node.example/tcp/443/tls/ws/p2p/${testPeer(1).toString()}`)],
  role: 'reader',
  trustedPeers: [testPeer(1), testPeer(2)],
  copies: [2, 3],
  allowLightPeers: true
}
const plain = (found: JoinLink | undefined): unknown =>
  found === undefined
    ? undefined
    : {
      ...found,
      addresses: found.addresses.map(String),
      trustedPeers: found.trustedPeers === '*' ? '*' : found.trustedPeers.map(String)
    }
const fragmentOf = (fields: unknown): string =>
  `join=${base64url.baseEncode(new TextEncoder().encode(JSON.stringify(fields)))}`
const valid = { v: 1, n: 'c', s: secret, a: [], r: 'member' }

describe('join links', () => {
  it('round-trips a link as a full URL, or as a fragment with or without #', () => {
    const fragment = encodeJoinFragment(link)
    for (const text of [fragment, `#${fragment}`, `https://node.example/webui/#${fragment}`]) {
      expect(plain(decodeJoinLink(text))).toEqual(plain(link))
    }
    const bare = { ...link, secret: undefined, trustedPeers: '*', allowLightPeers: false } as const
    expect(plain(decodeJoinLink(encodeJoinFragment(bare)))).toEqual(plain(bare))
  })

  it('omits the secret from a link with an invitation key, and rejects malformed keys', () => {
    const invitation = { key: 'cd'.repeat(32), clusterKey: 'a'.repeat(16), expiresAt: 2e12 }
    expect(decodeJoinLink(encodeJoinFragment({ ...link, invitation }))).toMatchObject({
      invitation,
      inviter: 'home-nas',
      secret: undefined
    })
    const fields = { ...valid, v: 3, s: undefined, k: invitation.key, h: invitation.clusterKey }
    expect(decodeJoinLink(fragmentOf(fields))?.invitation).toEqual({ ...invitation, expiresAt: undefined })
    for (const change of [{ k: 'cd' }, { h: '../other' }, { x: '1' }, { x: 1e300 }, { s: secret }, { m: '../key' }]) {
      expect(() => decodeJoinLink(fragmentOf({ ...fields, ...change }))).toThrow(InvalidJoinLinkError)
    }
  })

  it.each<[unknown, string | undefined]>([
    [undefined, undefined],
    [7, undefined],
    [' \u200B ', undefined],
    ['home\n\u202Enas\u001B', 'home nas'],
    ['x'.repeat(32), 'x'.repeat(32)],
    ['🦆'.repeat(100), `${'🦆'.repeat(7)}…`]
  ])('reads the inviter %j as short, visible text', (name, shown) => {
    expect(decodeJoinLink(fragmentOf({ ...valid, i: name }))?.inviter).toBe(shown)
  })

  it('keeps a link short and readable by earlier releases, whatever the name of the inviter', async () => {
    const without = encodeJoinFragment({ ...link, inviter: undefined })
    const names = fc.array(fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('\uFFFD', '\uD800', '"}', '\\')))
    await fc.assert(fc.property(names, (parts) => {
      const fragment = encodeJoinFragment({ ...link, inviter: parts.join('') })
      expect(fragment.length - without.length).toBeLessThan(96)
      expect(plain(decodeAs030(fragment))).toEqual(plain(decodeAs030(without)))
    }))
  })

  it('returns undefined for fragments that are not join links', () => {
    for (const text of ['', '#', '#/pins', 'https://node.example/']) expect(decodeJoinLink(text)).toBeUndefined()
  })

  it('names the invalid field without revealing the secret', () => {
    const cases: ReadonlyArray<readonly [object, string]> = [
      [{ ...valid, v: 4 }, 'version'],
      [{ ...valid, n: '' }, 'cluster'],
      [{ ...valid, s: `${secret}zz` }, 'secret'],
      [{ ...valid, r: 'boss' }, 'role'],
      [{ ...valid, a: 'x' }, 'addresses'],
      [{ ...valid, a: ['/ip4/127.0.0.1/tcp/1/ws'] }, 'addresses'],
      [{ ...valid, a: Array.from({ length: 65 }, () => link.addresses[0]?.toString()) }, 'addresses'],
      [{ ...valid, t: ['nobody'] }, 'trusted peers']
    ]
    for (const [fields, word] of cases) {
      let error: unknown
      try {
        decodeJoinLink(fragmentOf(fields))
      } catch (caught) {
        error = caught
      }
      expect(error, word).toBeInstanceOf(InvalidJoinLinkError)
      expect((error as Error).message).toContain(word)
      expect((error as Error).message).not.toContain(secret)
    }
    expect(() => decodeJoinLink(fragmentOf({ ...valid, x: 'x'.repeat(2 ** 20) }))).toThrow(
      'longer than 1048576 characters'
    )
  })

  it.each<[string, (url: string) => string]>([
    ['a trailing period', (url) => `Here it is: ${url}.`],
    ['a trailing comma and more text', (url) => `${url}, see you there`],
    ['brackets', (url) => `Come in (${url}) and look around`],
    ['quotes', (url) => `“${url}”`],
    ['angle brackets', (url) => `<${url}>`],
    ['chat emphasis', (url) => `_${url}_`],
    ['a link in Markdown', (url) => `[the cluster](${url})`],
    ['email line wrapping', (url) => `Hello,\r\n\r\n${url.replaceAll(/.{70}/g, '$&\r\n')}\r\n\r\nSee you, Ana`],
    ['quoted email lines', (url) => `> Hello,\n> ${url.replaceAll(/.{70}/g, '$&\n> ')}\n> See you`],
    ['quoted email lines joined into one', (url) => url.replaceAll(/.{70}/g, '$& > ')],
    ['quoted-printable encoding', (url) => url.replaceAll('=', '=3D').replaceAll(/.{75}/g, '$&=\r\n')],
    ['an encoded =', (url) => url.replace('join=', 'join%3D')],
    ['an encoded #', (url) => url.replace('#', '%23')],
    [
      'a redirect from an email filter',
      (url) => `https://safe.example/?url=${encodeURIComponent(url)}&data=05%7C01%7Cana%40node.example&reserved=0`
    ],
    [
      'a nested redirect',
      (url) => `https://a.example/?u=${encodeURIComponent(`https://b.example/?u=${encodeURIComponent(url)}&x=eyJ`)}`
    ],
    [
      'an email filter that escapes characters with dashes',
      (url) =>
        `https://urldefense.example/v2/url?u=${
          url.replace(':', '-3A').replaceAll('/', '_').replace('#', '-23').replace('join=', 'join-3D')
        }&d=DwMF`
    ],
    [
      'an email filter that replaces the #',
      (url) => `https://urldefense.example/v3/__${url.replace('#', '*')}__;Iw!!x`
    ],
    [
      'the surrounding command that `invite` prints',
      (url) => `  ipfs-cluster-service join ${url.split('join=')[1] ?? ''}`
    ],
    ['invisible characters', (url) => url.replaceAll(/.{40}/g, '$&\u200B')]
  ])('decodes a link with %s', (_, change) => {
    // Use cluster names that give the JSON every possible length modulo 3, because base64url encodes the end of the
    // data differently in each case.
    for (const clusterName of ['c', 'cc', 'Zürich 🦆']) {
      const given = { ...link, clusterName }
      expect(plain(decodeJoinLink(change(`https://node.example/webui/#${encodeJoinFragment(given)}`)))).toEqual(
        plain(given)
      )
    }
  })

  it('rejects a link that is truncated at any position', () => {
    const url = `https://node.example/webui/#${encodeJoinFragment(link)}`
    for (let length = url.indexOf('join=') + 5; length < url.length; length += 7) {
      expect(() => decodeJoinLink(url.slice(0, length)), String(length)).toThrow(
        'the join link is damaged. Copy the whole link again'
      )
    }
  })

  it('encodes a link with the maximum number of trusted peers, and throws if there are more', () => {
    const trustedPeers = Array.from({ length: 12_000 }, () => testPeer(1))
    expect(decodeJoinLink(encodeJoinFragment({ ...link, trustedPeers }))?.trustedPeers).toHaveLength(12_000)
    expect(() => encodeJoinFragment({ ...link, trustedPeers: [...trustedPeers, testPeer(2)] })).toThrow(
      'a join link is limited to 12000 trusted machines, but this cluster has 12001'
    )
  })

  it('throws only InvalidJoinLinkError for arbitrary input', async () => {
    const expectDecodedOrRejected = (text: string): void => {
      try {
        decodeJoinLink(text)
      } catch (error) {
        expect(error).toBeInstanceOf(InvalidJoinLinkError)
      }
    }
    await fc.assert(fc.property(fc.string({ maxLength: 300 }), (text) => {
      expectDecodedOrRejected(`join=${text}`)
    }))
    await fc.assert(fc.property(fc.jsonValue(), (value) => {
      expectDecodedOrRejected(fragmentOf(value))
    }))
    await fc.assert(
      fc.property(
        fc.record({
          v: fc.constant(1),
          n: fc.jsonValue(),
          s: fc.jsonValue(),
          a: fc.jsonValue(),
          r: fc.constantFrom('member', 'reader', 'x'),
          t: fc.jsonValue()
        }),
        (value) => {
          expectDecodedOrRejected(fragmentOf(value))
        }
      )
    )
  })
})
