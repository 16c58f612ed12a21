import { describe, expect, it } from 'vitest'
import { decodeCid, readContentName } from '../../../../src/base/encoding/content-name.ts'
import { addressOfText, encodableAddress, peerIdOfText } from '../../../../src/base/encoding/parse-address.ts'
import { readPeerId } from '../../../../src/base/input/peer-id.ts'
import { multiaddrKind } from '../../../../src/config/schema/value-types.ts'
import { parsePath } from '../../../../src/content/ipfs/dag/resolve.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'

const v0 = 'QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG'
const v1 = 'bafkreigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi'
const peer = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'
const peerAsCid = peerIdOfText(peer).toCID().toString()

const cidReaders: Record<string, (text: string) => unknown> = {
  'a CID': decodeCid,
  'a content name': (text) => readContentName(`ipfs://${text}`).root,
  'a path': (text) => parsePath(`/ipfs/${text}/a`).root,
  'an imported pin': (cid) => pinFromJson({ cid }).cid,
  'the reference of an imported pin': (reference) => pinFromJson({ cid: v1, reference }).reference
}

describe.each(Object.entries(cidReaders))('%s', (_, read) => {
  it.each([
    ['an ellipsis', `${v0.slice(0, -1)}…`],
    ['a Cyrillic letter', v0.replace('o', '\u043e')],
    ['a Kelvin sign, whose lower case is k', v1.replace('k', '\u212a')],
    ['padding', `${v1}==`]
  ])('is rejected if it contains %s', (_, text) => {
    expect(() => read(text)).toThrow(/CID|cid/)
  })

  it('is printed in canonical form', () => {
    expect(String(read(v0))).toBe(v0)
    expect(String(read(`b${v1.slice(1).toUpperCase()}`))).toBe(v1)
  })
})

it('reports the position and code point of a non-ASCII character in a CID', () => {
  expect(() => decodeCid(v0.replace('o', '\u043e'))).toThrow('character 39 (U+043E) is not ASCII')
})

const peerReaders: Record<string, (text: string) => unknown> = {
  'a peer ID in a request': peerIdOfText,
  'a peer ID in an argument': readPeerId,
  'a peer ID in an origin': (id) => addressOfText(`/ip4/10.0.0.1/tcp/1/p2p/${id}`),
  'a peer ID in an imported origin': (id) => encodableAddress(`/ip4/10.0.0.1/tcp/1/p2p/${id}`),
  'a peer ID in a configured address': (id) => multiaddrKind.decode(`/ip4/10.0.0.1/tcp/1/p2p/${id}`)
}

it.each(Object.entries(peerReaders))('rejects non-ASCII characters and padding in %s', (_, read) => {
  expect(() => read(peer)).not.toThrow()
  for (const text of [`${peer.slice(0, -1)}…`, peer.replace('KooW', 'K\u043eoW'), `${peerAsCid}=`]) {
    expect(() => read(text), text).toThrow(/peer ID|not ASCII|padding/)
  }
})
