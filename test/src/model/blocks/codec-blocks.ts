/** Sample git-raw and dag-jose blocks, for testing that the embedded store follows their links. */
import * as dagCbor from '@ipld/dag-cbor'
import { toHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { sha1 } from 'multiformats/hashes/sha1'
import { sha256 } from 'multiformats/hashes/sha2'
import { concat } from '../../../../src/base/encoding/bytes.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'

export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text)

export const blockOf = async (code: number, bytes: Uint8Array): Promise<Block> => ({
  cid: CID.createV1(code, await sha256.digest(bytes)),
  bytes
})

export async function gitObject (type: string, ...parts: ReadonlyArray<string | Uint8Array>): Promise<Block> {
  const body = concat(parts.map((part) => typeof part === 'string' ? utf8(part) : part))
  const bytes = concat([utf8(`${type} ${body.length}\0`), body])
  return { cid: CID.createV1(0x78, await sha1.digest(bytes)), bytes }
}

/**
 * Builds a git DAG whose root is a tag of a signed merge commit. For each kind of git link, some block is reachable
 * only through that kind. A parser that ignores one kind of link therefore fails to find all blocks.
 */
export async function gitDag (name: string): Promise<{ readonly root: Block, readonly blocks: readonly Block[] }> {
  const blocks: Block[] = []
  const add = async (...args: Parameters<typeof gitObject>): Promise<Uint8Array> => {
    const block = await gitObject(...args)
    blocks.push(block)
    return block.cid.multihash.digest
  }
  const person = 'Ada <ada@example.org> 1700000000 +0000'
  const people = `author ${person}\ncommitter ${person}\n`
  const notALink = '0'.repeat(40)
  const inner = await add('tree', '100644 a b.txt\0', await add('blob', `${name}\ntree ${notALink}\n`))
  const commit = async (message: string) => await add('commit', `tree ${toHex(inner)}\n${people}\n${message}\n`)
  const script = await add('blob', `${name} script`)
  const tree = await add('tree', '40000 ü\0', inner, '100755 run\0', script, '160000 sub\0', await commit('submodule'))
  const merge = await add(
    'commit',
    `tree ${toHex(tree)}\nparent ${toHex(await commit('one'))}\nparent ${toHex(await commit('two'))}\n${people}`,
    `mergetag object ${
      toHex(await commit('tagged'))
    }\n type commit\n tag v1\n tagger ${person}\n \n parent ${notALink}\n`,
    'gpgsig -----BEGIN PGP SIGNATURE-----\n \n abcd\n -----END PGP SIGNATURE-----\n',
    `\nMerge\n\nparent ${notALink}\n`
  )
  const root = await gitObject(
    'tag',
    `object ${toHex(merge)}\ntype commit\ntag v2\ntagger ${person}\n\nobject ${notALink}\n`
  )
  return { root, blocks: [...blocks, root] }
}

/** A dag-jose signature (JWS). */
export const jws = async (payload: Uint8Array): Promise<Block> =>
  await blockOf(
    0x85,
    dagCbor.encode({ payload, signatures: [{ protected: utf8('{"alg":"EdDSA"}'), signature: new Uint8Array(64) }] })
  )

/** An encrypted dag-jose object (JWE). */
export const jwe = async (): Promise<Block> =>
  await blockOf(
    0x85,
    dagCbor.encode({
      ciphertext: utf8('secret'),
      iv: new Uint8Array(12),
      protected: utf8('{"alg":"dir","enc":"A128GCM"}'),
      tag: new Uint8Array(16)
    })
  )
