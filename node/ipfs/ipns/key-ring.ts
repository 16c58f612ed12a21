/**
 * Keeps the keys of IPNS addresses in the configuration folder, where `state cleanup` does not remove them. It never
 * deletes a key, because that may be the only copy.
 */
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { errorText } from '../../../src/base/component.ts'
import { parseJson, stringifyGo } from '../../../src/base/encoding/go/json.ts'
import { canonicalKey } from '../../../src/base/encoding/ipns-key.ts'
import type { Infer } from '../../../src/base/encoding/json-codec.ts'
import { boolean, integer, mapOf, object, optional, text } from '../../../src/base/encoding/json-codec.ts'
import { makeFolder } from '../../system/chown.ts'
import { writeDurable } from '../../system/durable-write.ts'
import { bytesIfExists, codeOf, writeAtomic } from '../../system/files.ts'
import { syncFolder } from '../../system/fsync-directory.ts'
import { addressOfKey, decodePrivateKey } from './private-key.ts'

export const bindingJson = object({
  name: text,
  lineage: mapOf(integer),
  attached: boolean.about('false after an admin has detached the key'),
  record: optional(text).about('the last record that was signed, in base64')
})
/** Ties a key to a published name. */
export type Binding = Infer<typeof bindingJson>

export const decodeBinding = (json: string): Binding => bindingJson.decode(parseJson(json), 'binding')

export class KeyRing {
  readonly #folder: string
  readonly #bindings = new Map<string, Binding>()
  readonly #damaged = new Map<string, string>()
  readonly #writing = new Mutex()

  private constructor (folder: string) {
    this.#folder = folder
  }

  /** Loads the bindings. A damaged one is listed in `problems`, so that it does not keep the server from starting. */
  static async open (folder: string): Promise<KeyRing> {
    const ring = new KeyRing(folder)
    const files = await readdir(folder).catch((error: unknown) => {
      if (codeOf(error) !== 'ENOENT') ring.#damaged.set('', `The IPNS keys cannot be read: ${errorText(error)}`)
      return []
    })
    for (const file of files) {
      const address = file.replace(/\.json$/, '')
      if (address === file || canonicalKey(address) !== address) continue
      try {
        ring.#bindings.set(address, decodeBinding(await readFile(join(folder, file), 'utf8')))
      } catch (error) {
        const remedy = `Run "pinswarm share NAME --ipns-key ${address}"`
        ring.#damaged.set(address, `${join(folder, file)} cannot be read (${errorText(error)}). ${remedy}`)
      }
    }
    return ring
  }

  /** The bindings, by address. */
  get bindings (): ReadonlyMap<string, Binding> {
    return this.#bindings
  }

  get problems (): readonly string[] {
    return [...this.#damaged.values()]
  }

  /** Lists the addresses that have a key or a binding. */
  async addresses (): Promise<readonly string[]> {
    const files = existsSync(this.#folder) ? await readdir(this.#folder) : []
    const names = new Set(files.map((file) => file.replace(/\.(?:key|json)$/, '')))
    return [...names].filter((name) => canonicalKey(name) === name)
  }

  keyPath (address: string): string {
    return join(this.#folder, `${address}.key`)
  }

  /** Returns undefined if the file is missing. Throws if it does not contain the key of the address. */
  async readKey (address: string): Promise<PrivateKey | undefined> {
    const bytes = await bytesIfExists(this.keyPath(address))
    if (bytes === undefined) return undefined
    const key = await decodePrivateKey(bytes).catch(() => undefined)
    if (key !== undefined && addressOfKey(key) === address) return key
    throw new Error(`${this.keyPath(address)} is damaged. Replace it with your copy of the key`)
  }

  /** Saves a key in the default format of `ipfs key export`. */
  async saveKey (key: PrivateKey): Promise<void> {
    await makeFolder(this.#folder, 0o700)
    await writeAtomic(this.keyPath(addressOfKey(key)), privateKeyToProtobuf(key), 0o600)
    for (const folder of [this.#folder, dirname(this.#folder)]) await syncFolder(folder)
  }

  /** Stores the binding that `change` derives from the present one, unless it returns undefined. */
  async update (address: string, change: (binding: Binding | undefined) => Binding | undefined): Promise<void> {
    await this.#writing.run(async () => {
      const before = this.#bindings.get(address)
      const binding = change(before)
      if (binding === undefined) return
      const json = stringifyGo(bindingJson.encode(binding))
      if (before !== undefined && json === stringifyGo(bindingJson.encode(before))) return
      await writeDurable(join(this.#folder, `${address}.json`), `${json}\n`, 0o600)
      this.#bindings.set(address, binding)
      this.#damaged.delete(address)
    })
  }
}
