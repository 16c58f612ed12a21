/** The interface through which applications use names. */
import { KeyedLock } from '../../../base/async/keyed-lock.ts'
import { type AbortOptions, systemClock } from '../../../base/component.ts'
import type { Names, NameState, PublishResult } from '../../../content/versions/names.ts'
import type { DirectoryEntry } from '../content.ts'
import type { JsonClient } from '../json-client.ts'
import { getName, nameCalls } from '../names.ts'
import { sharedEventsOf } from '../shared-events.ts'
import type { WaitOptions } from '../wait.ts'
import { type NameContent, withSource } from './content.ts'
import { encrypting, type NamePublishOptions } from './encrypted-source.ts'
import { type NameReadOptions, readVersion } from './read.ts'
import { type NameUpdateOptions, type NameUpdater, updateName } from './update.ts'
import { listVersion, type NamePathOptions, type ReadVersion } from './version-paths.ts'
import { type WatchComponents, watchName } from './watch.ts'

/** Reads and changes names, which are stable addresses for changing content. */
export interface NameClient extends Omit<Names, 'publish'> {
  /** Publishes a version that replaces the current one. Use `update` if the new content depends on the old. */
  publish: (name: string, content: NameContent, options?: NamePublishOptions) => Promise<PublishResult>
  /**
   * Downloads a file from a version: its whole content if that is a file, or the file at `path` if it is a folder. The
   * Blob never has a type that browsers run as a page: HTML, XML and SVG are `text/plain`. An encrypted version needs
   * `decryption` or `ciphertext`, and is otherwise refused with the error code `name_encrypted`. A `path` in a version
   * that has a `nameKey` also needs `nameCipher`, and is otherwise refused with `names_hidden`.
   */
  read: (version: ReadVersion, options?: NameReadOptions) => Promise<Blob>
  /**
   * Yields the entries of a version that is a folder, or of the folder at `path`, in their stored order and with their
   * stored sizes. A version that has a `nameKey` needs `nameCipher`, and is otherwise refused with `names_hidden`.
   */
  ls: (version: ReadVersion, options?: NamePathOptions) => AsyncIterable<DirectoryEntry>
  /**
   * Yields the state of a name: immediately, after each change, and after reconnecting. Yields undefined while the name
   * does not exist. A slow consumer skips to the latest state.
   */
  watch: (name: string, options?: AbortOptions) => AsyncIterable<NameState | undefined>
  /**
   * Publishes the content that `updater` derives from the current version and any conflicting versions. If the name has
   * changed in the meantime, `updater` is called again, up to ten times in all. At most one of its results is
   * published. Rejects with the error code `outcome_unknown` if the response was lost and the version does not appear
   * within 10 seconds. If the version is written and a server has its content, the call resolves even if other
   * holders lack it, and reports `missingCopies`.
   */
  update: (name: string, updater: NameUpdater, options?: NameUpdateOptions) => Promise<PublishResult>
}

interface Client {
  readonly json: JsonClient
  readonly waitFor: (cid: string, status: 'pinned', options: WaitOptions) => Promise<unknown>
}

interface NameClientOptions extends Partial<Pick<WatchComponents, 'clock' | 'isStopped' | 'failure' | 'isSyncing'>> {
  /**
   * If true, content is downloaded through `/names/` instead of `/ipfs/`. Only servers have that route, and upload
   * tokens cannot download through any other route.
   */
  readonly readsByName?: boolean
  /** True if the transport cannot stream a request, as in browsers. */
  readonly needsBlobs?: boolean
}

export function nameClient (
  client: Client,
  { clock = systemClock, isStopped, failure, isSyncing, readsByName = false, needsBlobs = false }: NameClientOptions =
    {}
): NameClient {
  const plainCalls = nameCalls(client.json)
  const calls = { ...plainCalls, publish: encrypting(plainCalls.publish, needsBlobs) }
  const readHeads = async (name: string, options: AbortOptions) =>
    await getName(client.json, name, { ...options, heads: true })
  const untilStored = async (cid: string, { signal }: AbortOptions) =>
    await client.waitFor(cid, 'pinned', { durable: true, clock, signal })
  const components = {
    events: sharedEventsOf(client.json),
    calls,
    readHeads,
    untilStored,
    clock,
    isStopped,
    failure,
    isSyncing
  }
  const updating = new KeyedLock()
  return {
    ...calls,
    publish: async (name, content, options = {}) =>
      await withSource(content, options, async (source) => await calls.publish(name, source, options)),
    read: async (version, options) => await readVersion(client.json, version, { ...options, readsByName }),
    ls: (version, options) => listVersion(client.json, version, { ...options, readsByName }),
    watch: (name, options) => watchName(components, name, options),
    update: async (name, updater, options) => {
      // Updates of a name run one at a time, because concurrent updates from one client would invalidate each other.
      const release = await updating.acquire(name, options?.signal)
      return await updateName(components, name, updater, options).finally(release)
    }
  }
}
