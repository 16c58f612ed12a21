/** The configuration folder: where it is, what is in it, and how it is made, read and written. */
import { chmod, mkdir, readFile } from 'node:fs/promises'
import { homedir, hostname } from 'node:os'
import { join, resolve } from 'node:path'
import type { AbortOptions, Logger } from '../../src/component.ts'
import { errorText } from '../../src/component.ts'
import type { Config, Environment } from '../../src/config/config.ts'
import { readConfig } from '../../src/config/decode.ts'
import { configText, encodeConfig } from '../../src/config/encode.ts'
import type { JsonObject } from '../../src/config/json.ts'
import { secretOf } from '../../src/config/rotation.ts'
import type { Findings } from '../../src/config/schema/diagnostics.ts'
import { fetchSource, parseDocument, sourceOf } from '../../src/config/source.ts'
import { isObject, lowerFields } from '../../src/encoding/object-fields.ts'
import { InvalidConfigError } from '../../src/errors.ts'
import { proxiedFetch } from '../http/proxied-fetch.ts'
import { codeOf, writeWhole } from '../system/files.ts'
import type { Identity } from './identity.ts'
import { decodeIdentity, loadIdentity, saveIdentity } from './identity.ts'

export interface Folder {
  readonly path: string
  readonly config: string
  readonly identity: string
  /** A path from the configuration, relative to the folder. */
  readonly at: (path: string) => string
}

export const folderAt = (path: string): Folder => {
  const absolute = resolve(path)
  return {
    path: absolute,
    config: join(absolute, 'service.json'),
    identity: join(absolute, 'identity.json'),
    at: (relative) => resolve(absolute, relative)
  }
}

/** `IPFS_CLUSTER_PATH`, else `~/.ipfs-cluster`. */
export const defaultFolder = (environment: Environment): string => {
  const given = environment['IPFS_CLUSTER_PATH']
  return given === undefined || given === '' ? join(environment['HOME'] ?? homedir(), '.ipfs-cluster') : given
}

export const defaultPeerName = (): string => hostname()

export const createFolder = async (folder: Folder): Promise<void> => {
  if (await mkdir(folder.path, { recursive: true, mode: 0o700 }) !== undefined) await chmod(folder.path, 0o700)
}

export interface Loaded {
  readonly config: Config
  readonly identity: Identity
  /** The file as it is, before the environment. */
  readonly document: JsonObject
}

/** `service.json` as it is. */
export async function readDocument (folder: Folder): Promise<JsonObject> {
  let bytes: Uint8Array
  try {
    bytes = await readFile(folder.config)
  } catch (error) {
    throw new InvalidConfigError(
      `open ${folder.config}`,
      codeOf(error) === 'ENOENT' ? 'no such file or directory' : codeOf(error) ?? errorText(error),
      { cause: error }
    )
  }
  return parseDocument(bytes, 'service.json')
}

export interface LoadOptions extends AbortOptions {
  readonly fetch?: typeof fetch
  /**
   * Changes the configuration after the document is read and before the environment applies. `stored` is the file,
   * which may only name its source.
   */
  readonly adjust?: (full: JsonObject, stored: JsonObject) => JsonObject
}

/** What a folder holds, and all findings about it. */
export interface Inspected {
  /** To run with only if there are no errors. */
  readonly config: Config
  readonly identity: Identity | undefined
  /** Whether the identity is in the configuration, as it was before it had its own file. */
  readonly isLegacy: boolean
  readonly document: JsonObject
  readonly findings: Findings
}

/**
 * Reads configuration and identity, and changes nothing. Throws InvalidConfigError where the configuration is too
 * broken to look for further mistakes.
 */
export async function inspectFolder (
  folder: Folder,
  environment: Environment,
  options: LoadOptions = {}
): Promise<Inspected> {
  const document = await readDocument(folder)
  const source = sourceOf(document)
  const whole = source === undefined ? document : await fetchSource(source, { fetch: proxiedFetch, ...options })
  const { rest, ...legacy } = withoutLegacyIdentity(options.adjust?.(whole, document) ?? whole)
  const { config, findings } = readConfig(rest, environment, { peername: defaultPeerName() })
  inspectSecret(rest, config, environment, findings)
  return { config, document, findings, ...await identityOf(folder, environment, legacy, findings) }
}

/**
 * Warns when CLUSTER_SECRET differs from the secret of the configuration, because a start without the variable uses the
 * other one.
 */
function inspectSecret (document: JsonObject, { cluster }: Config, environment: Environment, findings: Findings): void {
  const own = secretOf(document)
  if (
    (environment['CLUSTER_SECRET'] ?? '') === '' || cluster.secret === '' || own === ''
    || own.toLowerCase() === cluster.secret.toLowerCase()
  ) return
  findings.warn(
    'CLUSTER_SECRET',
    ' is another secret than cluster.secret of the configuration. It counts while it is set: a start without it is back in the other cluster. To stay in this one, stop the peer and run `ipfs-cluster-service join`'
  )
}

async function identityOf (
  folder: Folder,
  environment: Environment,
  { id, key }: { readonly id?: string, readonly key?: string },
  findings: Findings
): Promise<Pick<Inspected, 'identity' | 'isLegacy'>> {
  try {
    const stored = await loadIdentity(folder.identity, environment)
    if (stored !== undefined) return { identity: stored, isLegacy: false }
    if (id === undefined || key === undefined) {
      throw new InvalidConfigError(`open ${folder.identity}`, 'no such file or directory')
    }
    return { identity: decodeIdentity(id, key, 'cluster'), isLegacy: true }
  } catch (error) {
    findings.add(error, folder.identity)
    return { identity: undefined, isLegacy: false }
  }
}

/**
 * Reads configuration and identity of a folder, applies the environment, and validates everything. Throws
 * InvalidConfigError with all mistakes.
 */
export async function loadFolder (
  folder: Folder,
  environment: Environment,
  log: Logger,
  options: LoadOptions = {}
): Promise<Loaded> {
  const { config, identity, isLegacy, document, findings } = await inspectFolder(folder, environment, options)
  findings.settle((message) => {
    log.warn(message)
  })
  if (identity === undefined) throw new Error('there is no identity')
  if (isLegacy) {
    await saveIdentity(folder.identity, identity)
    log.warn(`NOTICE: identity information extracted from service.json and saved as ${folder.identity}`)
  }
  return { config, identity, document }
}

/** The document as it is read, without the identity that old ones hold. */
export function withoutLegacyIdentity (
  document: JsonObject
): { readonly rest: JsonObject, readonly id?: string, readonly key?: string } {
  const [name, cluster] = Object.entries(document).findLast(([key]) => key.toLowerCase() === 'cluster') ?? []
  if (name === undefined || !isObject(cluster)) return { rest: document }
  const { id, private_key: key } = lowerFields(cluster)
  if (typeof id !== 'string' || typeof key !== 'string') return { rest: document }
  const others = Object.fromEntries(
    Object.entries(cluster).filter(([each]) => !['id', 'private_key'].includes(each.toLowerCase()))
  )
  return { rest: { ...document, [name]: others }, id, key }
}

/** Writes `service.json`, readable only for the owner. Keeps the keys of `original` that this program does not know. */
export const saveConfig = async (folder: Folder, config: Config, original?: JsonObject): Promise<void> => {
  await writeWhole(folder.config, configText(encodeConfig(config, original)), 0o600)
}
