/** `get --format car`. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { rm, writeFile } from 'node:fs/promises'
import { errorText } from '../../../../src/base/component.ts'
import { readCar } from '../../../../src/content/adder/car.ts'
import { cidMaker } from '../../../../src/content/adder/cid-maker.ts'
import { FolderEdit } from '../../../../src/content/adder/folder-edit.ts'
import type { Linked } from '../../../../src/content/adder/linked.ts'
import { carStream } from '../../../../src/content/ipfs/dag/car-writer.ts'
import { dagSize } from '../../../../src/content/ipfs/dag/dag-size.ts'
import type { EncryptionMark } from '../../../../src/content/versions/encryption-mark.ts'
import { inlineBlock } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import type { ClientContext } from '../../../client/context.ts'
import { enclosingPin, storedPath, type Target } from '../../../client/named-pins.ts'
import { blocksBelow } from '../../../client/stored-blocks.ts'
import { splitInside, targetSource } from '../../../client/target-source.ts'

/** Builds a folder with the entries `content` and `record.json`. */
async function folderAround (content: Linked, mark: EncryptionMark) {
  const [folder, cidOf] = [new FolderEdit(), cidMaker({ pin: defaultPinOptions, cidVersion: 1 })]
  const bytes = new TextEncoder().encode(JSON.stringify(mark))
  const record = { cid: await cidOf(raw.code, bytes), bytes }
  const blocks: Block[] = [record]
  await folder.addFile('content', content)
  await folder.addFile('record.json', { cid: record.cid, size: bytes.length })
  return { ...await folder.finish((block) => void blocks.unshift(block), cidOf), blocks }
}

/**
 * Returns a CAR file whose root is the content of the target. Hidden file names need their key, so the root is then a
 * folder with the entries `content` and `record.json`, like that of a version.
 */
export async function openCar (
  context: ClientContext,
  target: Target,
  timeout: number | undefined
): Promise<AsyncIterable<Uint8Array>> {
  const [{ path }, pin, options] = [target, enclosingPin(target), { signal: context.signal, timeout }]
  const source = targetSource(context, target)
  if (pin?.mark?.nameKey === undefined || splitInside(pin, path) === undefined) {
    // Start at the CID of the content, so that the file does not include the root block of the version.
    const version = target.pin?.version
    return await source.car(version ? path.replace(`${version.cid}/content`, version.content) : path, options)
  }
  if (pin.version !== undefined && path === storedPath(pin)) return await source.car(`/ipfs/${pin.cid}`, options)
  const { roots: [content], blocks } = await readCar(await source.car(path, options))
  if (content === undefined) throw new Error('the server sent a CAR file without a root')
  const top = inlineBlock(content) ?? await blocksBelow(context, CID.parse(pin.cid))(content, options)
  const root = await folderAround({ cid: content, size: dagSize(content, top) ?? 0 }, pin.mark)
  return carStream([root.cid], root.blocks, blocks)
}

export async function saveCar (body: AsyncIterable<Uint8Array>, file: string, signal: AbortSignal): Promise<void> {
  try {
    await writeFile(file, body, { signal, flush: true })
  } catch (cause) {
    await rm(file, { force: true })
    throw new Error(`the CAR file is incomplete, and was not saved: ${errorText(cause)}`, { cause })
  }
}
