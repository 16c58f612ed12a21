/**
 * Encodes and decodes the body of `POST /pinset/import`: a CAR file whose root is a raw block with the pin as JSON. The
 * root block is written both first and last, so that a truncated body is never taken for a complete one.
 */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { asInteger, asList, asObject, encodeJson, parseJson } from '../base/encoding/go/json.ts'
import { DecodeError } from '../base/errors.ts'
import { readCar } from '../content/adder/car.ts'
import { carStream } from '../content/ipfs/dag/car-writer.ts'
import { matchesCid } from '../model/blocks/block.ts'
import type { Block } from '../model/blocks/connector.ts'
import { importBatch, type PinImport } from '../model/pin/editing.ts'
import { pinFromJson, pinToJson } from '../model/pin/pin-json.ts'
import type { Pin } from '../model/pin/pin.ts'

export async function* encodeImport ({ pin, size, blocks, others }: PinImport): AsyncGenerator<Uint8Array> {
  const jsonOf = (each: Pin) => ({ ...pinToJson(each) })
  const bytes = new TextEncoder().encode(encodeJson({ pin: jsonOf(pin), size, others: others?.map(jsonOf) }))
  const cid = CID.createV1(raw.code, await sha256.digest(bytes))
  yield* carStream([cid], [{ cid, bytes }], blocks, [{ cid, bytes }])
}

/** Decodes the body of an import. Invalid input throws DecodeError, either here or while the blocks are iterated. */
export async function decodeImport (body: AsyncIterable<Uint8Array>): Promise<PinImport> {
  const sections = (await readCar(body)).blocks[Symbol.asyncIterator]()
  const next = async (): Promise<Block> => {
    const section = await sections.next()
    if (section.done === true) throw new DecodeError('the CAR file must begin and end with the pin')
    const { cid, bytes } = section.value
    if (!await matchesCid(cid, bytes)) throw new DecodeError(`block ${cid.toString()} does not match its CID`)
    return { cid, bytes, isVerified: true }
  }
  const first = await next()
  async function* blocks (): AsyncGenerator<Block> {
    for (let block = await next(); !block.cid.equals(first.cid); block = await next()) yield block
    if ((await sections.next()).done !== true) throw new DecodeError('the CAR file continues after the pin')
  }
  const { pin, size, others } = asObject(parseJson(new TextDecoder().decode(first.bytes)), 'import')
  const list = asList(others, 'others')
  if (list.length >= importBatch.pins) throw new DecodeError(`an import can have at most ${importBatch.pins} pins`)
  return {
    pin: pinFromJson(pin),
    size: Math.max(0, asInteger(size, 'size')),
    blocks: blocks(),
    others: list.length === 0 ? undefined : list.map((each) => pinFromJson(each))
  }
}
