/** Downloads the files of a sync. They get their paths in batches, each of which the record announces first. */
import { rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { mapConcurrently } from '../../../src/base/async/concurrently.ts'
import { errorText } from '../../../src/base/component.ts'
import { errorCodeOf } from '../../../src/base/error-codes.ts'
import { StoredNode } from '../../../src/content/versions/merge/nodes.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import { agreedModes } from '../../../src/features/folders/modes.ts'
import type { ReceivedEntry } from '../../../src/features/folders/record.ts'
import type { Incoming } from '../../../src/features/folders/types.ts'
import { whileReading } from '../../client/content-source.ts'
import type { ClientContext } from '../../client/context.ts'
import { storedPath, versionPin } from '../../client/named-pins.ts'
import { nameReader, usesUploadToken } from '../../client/upload-token.ts'
import type { Decrypt } from '../disk/encryption.ts'
import { onDisk } from '../disk/files.ts'
import { flushContents } from '../disk/flush.ts'
import { modeAt } from '../disk/modes.ts'
import { partialPathIn } from '../disk/partial.ts'
import { digestOfLink } from '../disk/same-file.ts'
import { restoreMetadata } from '../receive/create.ts'
import { concurrentFiles, EntryReader, type ReadNode } from '../receive/entry-reader.ts'
import { LocalChangeError, type LocalEntry } from '../receive/local-entry.ts'
import { modeOf, writePartialFile, writePartialLink } from '../receive/partial-file.ts'
import { decryptionFailureOf } from '../receive/undecryptable.ts'
import { requireNotInUse } from './busy-files.ts'
import type { LocalChanges } from './local-changes.ts'

/** The time in ms after which the downloaded files get their paths. An interruption loses at most this much work. */
const batchTime = 10_000

type Download = Incoming['downloads'][number]

export interface DownloadOptions {
  readonly changes: LocalChanges
  readonly version: NameVersion
  readonly decrypt: Decrypt | undefined
  /** Returns true if the stored modes of the entries next to this one are not real. */
  readonly hasWindowsModes: (storedAt: string) => Promise<boolean>
}

interface Fetched {
  readonly download: Download
  readonly partial: string
  readonly entry: ReceivedEntry
  readonly replaces: LocalEntry | undefined
}

/** Turns the errors that concern only one stored file into a reason to leave it for the next run. */
function rethrow (cause: unknown): never {
  const isOwn = decryptionFailureOf(cause) !== undefined
    || ['content_unavailable', 'no_provider'].includes(errorCodeOf(cause) ?? '')
  throw isOwn ? new LocalChangeError(errorText(cause), { cause }) : cause
}

/** Returns the downloads that have changed the folder. */
export async function downloadFiles (
  context: ClientContext,
  downloads: readonly Download[],
  { changes, version, decrypt, hasWindowsModes }: DownloadOptions
): Promise<readonly Download[]> {
  if (downloads.length === 0) return []
  const pin = versionPin(version)
  const reader = await usesUploadToken(context, version.name) ? nameReader(context.client, pin) : undefined
  const source = new EntryReader(context, { pin, reader, path: storedPath(pin) })
  const total = downloads.reduce((sum, { node }) => sum + (node instanceof StoredNode ? node.size : 0), 0)
  const bar = context.progress?.(total, 'receiving')
  const [partials, running, done] = [new Set<string>(), new Set<Promise<unknown>>(), [] as Download[]]
  let received = 0

  /** Returns the digest and the modes for the base. A disk without modes or times still gets the content. */
  async function write (
    node: ReadNode,
    { path, storedAt }: Download,
    { partial, replaces }: Pick<Fetched, 'partial' | 'replaces'>,
    signal: AbortSignal
  ) {
    if (node.kind === 'directory') throw new LocalChangeError('the stored folder has an invalid or repeated entry name')
    const isInvented = node.mode !== undefined && await hasWindowsModes(storedAt)
    const { arriving, kept } = replaces === undefined || isInvented || node.kind !== 'file'
      ? { arriving: node.mode, kept: undefined }
      : changes.modeFor(path, node.mode)
    const modes = { stored: arriving, hasWindowsModes: isInvented, replaces }
    let digest = node.kind === 'symlink' ? digestOfLink(node.target) : undefined
    if (node.kind === 'symlink') await writePartialLink(partial, node.target)
    else {
      digest = await writePartialFile(partial, node.content, {
        ...modes,
        signal,
        decrypt: decrypt && ((content) => decrypt(content, path)),
        onBytes: (bytes) => bar?.update(received += bytes)
      })
    }
    await Promise.try(restoreMetadata, partial, {
      mode: node.kind === 'file' ? modeOf(modes) : undefined,
      mtime: node.mtime
    }).catch(
      () => {}
    )
    return { digest, ...kept ?? (node.mode === undefined ? {} : agreedModes(modeAt(partial), node.mode)) }
  }

  const fetch = async (download: Download, ended: AbortSignal): Promise<Fetched | undefined> =>
    await changes.attempt(download.path, async () => {
      const [{ path, storedAt }, cid] = [download, download.node.cid?.toString()]
      const [partial, replaces] = [
        partialPathIn(dirname(changes.pathOf(path))),
        download.replaces ? changes.unchanged(path) : undefined
      ]
      // A file that cannot get its path would otherwise be downloaded in every run.
      if (replaces === undefined) await changes.requireAllowed(path)
      else requireNotInUse(replaces.path)
      partials.add(partial)
      const wanted = {
        cid: cid ?? '',
        source: reader === undefined ? cid ?? '' : `${storedPath(pin)}/${storedAt}`,
        relative: storedAt,
        size: download.node instanceof StoredNode ? download.node.size : undefined,
        similar: decrypt === undefined ? replaces?.path : undefined
      }
      const written = await source.read(
        wanted,
        ended,
        async (node) => await write(node, download, { partial, replaces }, ended)
      )
        .catch(rethrow)
      return { download, partial, replaces, entry: { path, isFolder: false, cid, ...written } }
    })

  async function commit (batch: readonly Fetched[]): Promise<void> {
    if (batch.length === 0) return
    await flushContents(batch.map(({ partial }) => partial))
    await changes.save(batch.map(({ entry }) => entry))
    for (const { download, partial, entry, replaces } of batch) {
      const hasBytes = replaces !== undefined && changes.base.get(entry.path)?.digest === entry.digest
      const mode = modeAt(partial)
      const hasNewMode = hasBytes && mode !== undefined && mode !== modeAt(replaces.path, replaces.stats)
      const isInPlace = hasNewMode
        ? await changes.changeMode({ path: entry.path, mode, isFolder: false })
        : hasBytes && decrypt !== undefined
      // A file of which only the mode has changed stays in place. After a change of keys, each has a new ciphertext.
      if (isInPlace) {
        changes.record(entry)
        if (hasNewMode) done.push(download)
      } else if (await changes.place(partial, entry, replaces)) {
        partials.delete(partial)
        done.push(download)
      }
    }
  }

  try {
    await whileReading(context.signal, async (signal) => {
      const tracked = async (download: Download) => {
        const fetching = fetch(download, signal)
        running.add(fetching)
        return await fetching.finally(() => running.delete(fetching))
      }
      const batch: Fetched[] = []
      let startedAt = performance.now()
      for await (const outcome of mapConcurrently(downloads, concurrentFiles, tracked, 'completion')) {
        if ('error' in outcome) {
          await commit(batch)
          throw outcome.error
        }
        if (outcome.value !== undefined) batch.push(outcome.value)
        if (performance.now() - startedAt < batchTime) continue
        await commit(batch.splice(0))
        startedAt = performance.now()
      }
      await commit(batch)
    })
    return done
  } finally {
    bar?.clear()
    await Promise.allSettled(running)
    for (const partial of partials) await rm(onDisk(partial), { force: true }).catch(() => {})
  }
}
