/** Stores rescued files in a pin. An upload token can neither pin nor name a CID, so it uploads them to a new name. */
import type { CID } from 'multiformats/cid'
import { entryOf } from '../../../src/api/client/merge-heads.ts'
import { nameCalls } from '../../../src/api/client/names.ts'
import { waitForStatus } from '../../../src/api/client/wait.ts'
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import type { AddEntry } from '../../../src/content/adder/adder.ts'
import { encodeAttributes } from '../../../src/content/adder/attributes.ts'
import { FolderEdit } from '../../../src/content/adder/folder-edit.ts'
import { hiddenPath, type NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import { carBytes } from '../../../src/content/ipfs/dag/car-writer.ts'
import { markInMetadata, markMetadata } from '../../../src/content/versions/encryption-mark.ts'
import { headsOf, settingsOf } from '../../../src/content/versions/history.ts'
import { utcDate } from '../../../src/content/versions/merge/copy-name.ts'
import { StoredNode, withCipher } from '../../../src/content/versions/merge/nodes.ts'
import { nameNotFound, type NameState, type NameVersion } from '../../../src/content/versions/names.ts'
import { recipientsHashesOf } from '../../../src/content/versions/recipients.ts'
import { importFolder } from '../../../src/features/publishing/import-content.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { pinFromJson } from '../../../src/model/pin/pin-json.ts'
import type { ClientContext } from '../../client/context.ts'
import { isHeldInAccount } from '../../client/held.ts'
import { requireNameCipher } from '../../client/name-keys.ts'
import { findName, isShortUpload, sendVersion } from '../../client/send-version.ts'
import { blocksBelow } from '../../client/stored-blocks.ts'
import { usesUploadToken } from '../../client/upload-token.ts'
import { rootOf } from '../../client/versions.ts'

export const rescueMetadata = { 'pinswarm.rescued': 'true' } as const

/** Returns the start of the pins' names. It starts with the name, so that a token with that prefix may add them. */
export const rescuePrefix = (name: string): string => `${name}.rescued-`

/** Stored files by their path. */
export type Files = ReadonlyMap<string, StoredNode>

/** The pin or the name of an earlier rescue. */
export interface RescuePlace {
  readonly name: string
  /** Undefined if it does not keep its files. */
  readonly root: StoredNode | undefined
  /** Resolves once a machine has all of it. */
  readonly requireHeld: () => Promise<void>
}

interface RescueStorage {
  readonly list: (namePrefix: string) => Promise<readonly RescuePlace[]>
  /** Stores the files, and resolves once a machine has all of them. */
  readonly add: (name: string, files: Files, cipher: NameCipher | undefined) => Promise<void>
}

function unlessShort (error: unknown): void {
  if (!isShortUpload(error)) throw error
}

/** The files leave their folders, whose modes may have protected them. So the folder around them is private. */
const topMode = (state: NameState): number | undefined => settingsOf(state).storesMode === true ? 0o700 : undefined

/** Adds a pin. Only its folders are uploaded, because the holders of the current version have the files. */
async function addPin (
  { client, signal }: ClientContext,
  state: NameState,
  pinName: string,
  files: Files,
  cipher: NameCipher | undefined
): Promise<CID> {
  const [folder, blocks] = [new FolderEdit(), [] as Block[]]
  // The date makes the CID differ from that of any other pin with the same files, whose owner might remove it.
  const mtimeNs = BigInt(Date.parse(utcDate(Date.now()))) * 1_000_000n
  await folder.addFolder(
    '',
    encodeAttributes({ kind: 'directory', mode: topMode(state), mtimeNs }, { preserveMode: true, preserveMtime: true })
  )
  /** Adds the stored files, and yields the links whose targets must be encrypted with another key. */
  async function* links (): AsyncGenerator<AddEntry> {
    for (const [given, node] of files) {
      const path = cipher ? hiddenPath(cipher, given) : given
      const content = (await node.blockGet.cipher?.())?.key.id === cipher?.key.id ? undefined : await node.content()
      if (content?.kind !== 'symlink') await folder.addFile(path, node)
      else {
        yield {
          ...await node.attributes(),
          ...content,
          path,
          target: cipher?.encrypt(content.target) ?? content.target
        }
      }
    }
  }
  const { cid } = await importFolder(folder, links(), (block) => void blocks.push(block), { preserveMtime: true })
  const { replicationFactorMin, replicationFactorMax, allocations } = pinFromJson(
    await client.allocation(state.current.cid, { signal })
  )
  const [recipientsHash] = recipientsHashesOf(headsOf(state))
  const metadata = { ...rescueMetadata, ...recipientsHash && markMetadata({ recipientsHash, nameKey: cipher?.key }) }
  const options = { name: pinName, metadata, replicationFactorMin, replicationFactorMax, signal }
  const car = { kind: 'file', path: pinName, content: carBytes([cid], blocks) } as const
  await toArray(client.add([car], { ...options, format: 'car', userAllocations: allocations })).catch(unlessShort)
  return cid
}

function inPins (context: ClientContext, state: NameState): RescueStorage {
  const { client, signal } = context
  async function requireHeld (cid: CID): Promise<void> {
    await waitForStatus(async () => await client.status(cid, { signal }), 'pinned', { limit: 1, signal })
  }
  return {
    list: async (namePrefix) =>
      (await toArray(client.allocations({ namePrefix, filter: 'pin', signal }))).map((json) => {
        const { name, cid, maxDepth, expireAt, metadata } = pinFromJson(json)
        // A pin that expires, or that holds only its root block, does not keep the files.
        const keeps = maxDepth < 0 && expireAt === undefined
        const { nameKey } = markInMetadata(metadata) ?? {}
        const cipher = nameKey && (async () => await requireNameCipher(context, { name, nameKey }))
        const root = keeps ? new StoredNode({ cid, size: 0 }, withCipher(blocksBelow(context, cid), cipher)) : undefined
        return { name, root, requireHeld: async () => await requireHeld(cid) }
      }),
    add: async (name, files, cipher) => await requireHeld(await addPin(context, state, name, files, cipher))
  }
}

async function* uploadsOf (files: Files, mode: number | undefined): AsyncGenerator<UploadEntry> {
  if (mode !== undefined) yield { kind: 'directory', path: '', mode }
  for (const [path, node] of files) yield await entryOf({ path, node, isFolder: false }, true)
}

function inNames (context: ClientContext, state: NameState): RescueStorage {
  const { client, signal } = context
  async function requireHeld (version: NameVersion): Promise<void> {
    if (!await isHeldInAccount(context, version)) throw new Error(`no machine has confirmed ${version.name}`)
  }
  return {
    list: async (prefix) =>
      (await toArray(nameCalls(client).list({ prefix, signal }))).map(({ name, current }) => ({
        name,
        root: rootOf(context, current),
        requireHeld: async () => await requireHeld(current)
      })),
    add: async (name, files, nameCipher) => {
      const result = await sendVersion(
        context,
        name,
        () => ({ kind: 'folder', entries: uploadsOf(files, topMode(state)) }),
        {
          replaces: [],
          size: [...files.values()].reduce((sum, { size }) => sum + size, 0),
          // The files are copied as they are stored. The server refuses a plaintext file in an encrypted name.
          recipientsHash: state.current.recipientsHash,
          nameCipher,
          preserveMode: true,
          preserveMtime: true
        }
      ).catch(unlessShort)
      const version = result?.version ?? (await findName(context, name))?.current
      if (version === undefined) throw nameNotFound(name)
      await requireHeld(version)
    }
  }
}

export const rescueStorage = async (context: ClientContext, state: NameState): Promise<RescueStorage> =>
  (await usesUploadToken(context, state.name) ? inNames : inPins)(context, state)
