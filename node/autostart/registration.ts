/**
 * Stores which configuration folders start automatically. Each has a directory in the user's profile, with the
 * registration and the log. That directory is outside the configuration folder, which may be copied to another
 * computer, or be on a disk that is missing or full.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readdir, realpath, rm } from 'node:fs/promises'
import { homedir } from 'node:os'
import { basename, delimiter, dirname, isAbsolute, join } from 'node:path'
import { isObject } from '../../src/base/encoding/object-fields.ts'
import type { Environment } from '../../src/config/config.ts'
import { packageFolder } from '../package-folder.ts'
import { codeOf, readIfExists, writeAtomic } from '../system/files.ts'
import { logIn } from './bounded-log.ts'

/** The names and paths that belong to the autostart of one configuration folder. */
export interface Service {
  /** The name of the unit, agent or task. */
  readonly name: string
  readonly directory: string
  readonly log: string
}

export interface Registration {
  /** The configuration folder. */
  readonly folder: string
  /** The path of the supervisor's script. */
  readonly script: string
  /** The paths of Node.js, in the order in which they are tried. */
  readonly nodes: readonly string[]
}

/** The name by which the second action of a scheduled task starts Node.js. */
export const fallbackNode = 'node.exe'

export const homeOf = (environment: Environment): string => environment['HOME'] || homedir()

/** Returns the directory that contains the directories of all services. */
export function servicesDirectory (environment: Environment, platform = process.platform): string {
  const home = homeOf(environment)
  if (platform === 'win32') return join(environment['LOCALAPPDATA'] || join(home, 'AppData/Local'), 'pinswarm')
  return join(home, platform === 'darwin' ? 'Library/Application Support' : '.local/state', 'pinswarm')
}

export const serviceAt = (directory: string): Service => ({
  name: `pinswarm-${basename(directory)}`,
  directory,
  log: logIn(directory)
})

/** Resolves the links in a path. The end of the path need not exist. */
const canonical = async (path: string): Promise<string> =>
  await realpath(path).catch(async () =>
    dirname(path) === path ? path : join(await canonical(dirname(path)), basename(path))
  )

/** Returns the service of a configuration folder, whether or not it is registered. */
export async function serviceOf (folder: string, environment: Environment): Promise<Service> {
  const path = await canonical(folder)
  // A link whose disk is missing cannot be resolved, so the path as it was given is compared too.
  const [known] = (await registrations(environment)).find(([, each]) => [folder, path].includes(each.folder)) ?? []
  const id = createHash('sha256').update(path).digest('hex').slice(0, 8)
  return known ?? serviceAt(join(servicesDirectory(environment), id))
}

/**
 * Lists the Node.js programs on the PATH. They are often links that a package manager keeps up to date, while an upgrade
 * removes the file that they point to.
 */
export const nodesOnPath = (environment: Environment): readonly string[] =>
  (environment['PATH'] ?? '').split(delimiter).map((directory) =>
    join(directory, process.platform === 'win32' ? fallbackNode : 'node')
  )
    .filter((path) => isAbsolute(path) && existsSync(path))

/** Returns the registration for this installation. Besides the running Node.js, it lists those on the PATH. */
export function currentRegistration (folder: string, environment: Environment): Registration {
  const script = import.meta.url.endsWith('.ts') ? 'node/bin/supervisor.ts' : 'dist/bin/supervisor.js'
  return {
    folder,
    script: join(packageFolder(), script),
    nodes: [...new Set([process.execPath, ...nodesOnPath(environment)])]
  }
}

const fileOf = ({ directory }: Service): string => join(directory, 'registration.json')
const isString = (value: unknown): value is string => typeof value === 'string'

/** Returns undefined if the text is not a valid registration. */
export function parseRegistration (text: string): Registration | undefined {
  try {
    const parsed: unknown = JSON.parse(text)
    const { folder, script, nodes } = isObject(parsed) ? parsed : {}
    return isString(folder) && isString(script) && Array.isArray(nodes) && nodes.every(isString)
      ? { folder, script, nodes }
      : undefined
  } catch {
    return undefined
  }
}

/** Returns undefined if autostart is off. */
export const readRegistration = async (service: Service): Promise<Registration | undefined> =>
  parseRegistration(await readIfExists(fileOf(service)) ?? '')

export async function saveRegistration (service: Service, registration: Registration): Promise<void> {
  await mkdir(service.directory, { recursive: true, mode: 0o700 })
  await writeAtomic(fileOf(service), `${JSON.stringify(registration, undefined, 2)}\n`, 0o600)
}

export const removeRegistration = async (service: Service): Promise<void> => await rm(fileOf(service), { force: true })

/** Lists the services of this user for which autostart is on. */
export async function registrations (environment: Environment): Promise<Array<readonly [Service, Registration]>> {
  const parent = servicesDirectory(environment)
  const names = await readdir(parent).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return []
    throw error
  })
  const found: Array<readonly [Service, Registration]> = []
  for (const name of names.filter((each) => /^[0-9a-f]{8}$/.test(each))) {
    const service = serviceAt(join(parent, name))
    const registration = await readRegistration(service)
    if (registration !== undefined) found.push([service, registration])
  }
  return found
}
