/** Edits `service.json` on behalf of a running peer. */
import { chmod, chown, realpath, stat } from 'node:fs/promises'
import { ApiError, badRequest } from '../../src/api/errors.ts'
import { Mutex } from '../../src/base/async/mutex.ts'
import { errorText } from '../../src/base/component.ts'
import type { Config, Environment } from '../../src/config/config.ts'
import { type ReadConfig, readConfig } from '../../src/config/decode.ts'
import { configText } from '../../src/config/encode.ts'
import type { JsonObject } from '../../src/config/json.ts'
import { findingText } from '../../src/config/schema/diagnostics.ts'
import { sourceOf } from '../../src/config/source.ts'
import type { Folder } from '../folder/folder.ts'
import { defaultPeerName, readDocument, withoutLegacyIdentity } from '../folder/folder.ts'
import { codeOf, isNotWritable, writableAdvice, writeAtomic } from '../system/files.ts'

export interface ConfigFileComponents {
  readonly folder: Folder
  /** The environment of the peer. Undefined if its configuration does not come from the folder. */
  readonly environment: Environment | undefined
  /** Applies what can change without a restart. */
  readonly apply: (config: Config) => void
  /** Returns the keys of a configuration that the running peer cannot apply. */
  readonly waiting: (config: Config) => readonly string[]
}

export interface ConfigFileState {
  /** Returns why a dotted key cannot be edited, or undefined if it can. */
  readonly whyReadOnly: (key: string) => string | undefined
  /** The changed keys that take effect only after a restart. */
  readonly waiting: readonly string[]
}

const errorsOf = ({ findings }: ReadConfig): string => findings.errors.map(findingText).join('; ')

export class ConfigFile {
  readonly #components: ConfigFileComponents
  readonly #mutex = new Mutex()

  constructor (components: ConfigFileComponents) {
    this.#components = components
  }

  async state (): Promise<ConfigFileState> {
    const loaded = await this.#load()
    return typeof loaded === 'string'
      ? { whyReadOnly: () => loaded, waiting: [] }
      : { whyReadOnly: (key) => overridden(loaded, key), waiting: this.#components.waiting(loaded.config) }
  }

  /**
   * Changes the dotted `keys` with `change`, validates the whole result, saves it atomically and applies it. Throws an
   * ApiError, and changes nothing, if a key is read-only (409) or the result is invalid (400).
   */
  async edit (keys: readonly string[], change: (document: JsonObject) => JsonObject): Promise<void> {
    await this.#mutex.run(async () => {
      const loaded = await this.#load()
      if (typeof loaded === 'string') throw new ApiError(409, loaded)
      for (const key of keys) {
        const reason = overridden(loaded, key)
        if (reason !== undefined) throw new ApiError(409, `${key}: ${reason}`)
      }
      const document = change(loaded.stored)
      const next = this.#read(document)
      if (next.findings.errors.length > 0) throw badRequest(errorsOf(next))
      await this.#write(document).catch((cause: unknown) => {
        const reason = codeOf(cause) ?? errorText(cause)
        const remedy = isNotWritable(cause) ? `. ${writableAdvice}` : ''
        throw new ApiError(409, `failed to write service.json (${reason}). Nothing was changed${remedy}`, { cause })
      })
      this.#components.apply(next.config)
    })
  }

  #read (document: JsonObject): ReadConfig {
    const { environment = {} } = this.#components
    return readConfig(withoutLegacyIdentity(document).rest, environment, { peername: defaultPeerName() })
  }

  /** Reads the file, or returns why no part of it can be edited. Details are omitted, because any reader sees them. */
  async #load (): Promise<(ReadConfig & { readonly stored: JsonObject }) | string> {
    const { folder, environment } = this.#components
    if (environment === undefined) return 'The program that runs this server supplies its configuration.'
    const invalid = 'service.json is unreadable or invalid. Run "pinswarm config check".'
    try {
      const stored = await readDocument(folder)
      if (sourceOf(stored) !== undefined) {
        return 'The configuration comes from a remote source. Change it there, and restart pinswarm.'
      }
      const read = this.#read(stored)
      return read.findings.errors.length > 0 ? invalid : { ...read, stored }
    } catch {
      return invalid
    }
  }

  /** Keeps the file's permissions and owner, and a symbolic link to it. */
  async #write (document: JsonObject): Promise<void> {
    const path = await realpath(this.#components.folder.config)
    const { mode, gid } = await stat(path)
    await writeAtomic(path, configText(document), 0o600)
    // A user may assign a file to its own groups. If that fails, the new group must not inherit the old one's access.
    const hasGroup = await chown(path, -1, gid).then(() => true, () => false)
    // Not every file system supports modes, and the change is already saved.
    await chmod(path, mode & (hasGroup ? 0o777 : 0o707)).catch(() => {})
  }
}

function overridden ({ findings }: ReadConfig, key: string): string | undefined {
  const variable = findings.variableOf(key)
  return variable && `The environment variable ${variable} sets this. Change it there, and restart pinswarm.`
}
