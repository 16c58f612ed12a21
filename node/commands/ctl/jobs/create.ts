/** Implements `--every` and `--at`, which turn a `publish`, a `sync` or a `backup` into a job. */
import { existsSync } from 'node:fs'
import { realpath } from 'node:fs/promises'
import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { readRegistration, serviceOf } from '../../../autostart/registration.ts'
import { listJobs } from '../../../features/jobs/job-folder.ts'
import type { Job } from '../../../features/jobs/job.ts'
import { type ExclusionFlags, Exclusions } from '../../../folders/disk/exclusions.ts'
import { fileError } from '../../../folders/disk/files.ts'
import { optionOf } from '../../../folders/record/exclusions.ts'
import { RecordStore } from '../../../folders/record/store.ts'
import { type CommandContext, type CtlContext, dashed, type Flags, UsageError, type Values } from '../command.ts'
import type { filterFlags } from '../flags/selection.ts'
import { parseTarget } from '../ids.ts'
import { commandOf, splitFlags } from './flags.ts'
import { backupIdentity, jobId, type JobIdentity } from './identity.ts'
import { type JobServer, jobServerOf, showRun } from './server.ts'
import { type TimingFlags, timingOf, timingText } from './timing.ts'

type Context<T = unknown> = CommandContext<{}> & {
  readonly flags: T & TimingFlags
}
type PublishFlags = ExclusionFlags & { readonly encryptTo: readonly string[], readonly merge: boolean | undefined }

interface Plan extends ReturnType<typeof splitFlags>, JobIdentity {
  readonly operands: readonly string[]
  /** Printed once the job is saved. */
  readonly notes?: readonly string[]
}

/** The variables that locate the bases and the cache of `publish`, and that `~/` in a pattern stands for. */
const locations = ['HOME', 'USERPROFILE', 'LOCALAPPDATA', 'XDG_STATE_HOME', 'XDG_CACHE_HOME']

/** Throws UsageError unless the command uses the server as a job will: through its folder, and in no other way. */
async function serverFor (context: CtlContext): Promise<JobServer> {
  const { givenGlobals = new Set(), environment, local } = context
  const server = await jobServerOf(context, '--every')
  if (givenGlobals.has('basicAuth') || (environment['CLUSTER_CREDENTIALS'] ?? '') !== '') {
    throw new UsageError(
      '--every cannot be used with a token or a password, because a job saves no secret, and has the rights of its server. Leave out --basic-auth, and unset CLUSTER_CREDENTIALS'
    )
  }
  const other = [...givenGlobals].find((key) => key !== 'config' && key !== 'encoding')
  if (other !== undefined) throw new UsageError(`--every cannot be used with --${dashed(other)}`)
  if (local !== undefined) return server
  throw new UsageError(
    "--every needs the server's configuration folder. Run the command as: pinswarm --config FOLDER …"
  )
}

function environmentFor ({ environment }: CtlContext, { folder, isOwn }: JobServer): Job['environment'] {
  const saved = Object.fromEntries(locations.flatMap((name) => {
    const value = environment[name]
    return value ? [[name, resolve(value)]] : []
  }))
  // The server's user cannot write to root's home folder.
  const state = folder.at('jobs/state')
  return isOwn ? saved : { ...saved, XDG_STATE_HOME: state, XDG_CACHE_HOME: state }
}

async function create (context: Context, server: JobServer, plan: Plan): Promise<number> {
  const { err, environment, flags: { every, at } } = context
  const timing = timingOf({ every, at })
  const { folder, isOwn, program } = server
  const { kind, target, first, later, operands } = plan
  const id = jobId(plan)
  const args = [...later, '--', ...operands]
  const earlier = (await listJobs(folder.path)).find((job) => job.id === id)
  const replaces = earlier !== undefined
  const { exitCode, error } = await showRun(context, server, {
    job: {
      id,
      kind,
      target,
      ...timing,
      args,
      environment: environmentFor(context, server)
    },
    firstArgs: [`--enc=${context.out.encoding}`, ...first, '--', ...operands]
  })
  if (error !== undefined) {
    err(`The run failed, so ${replaces ? `the job ${id} is unchanged` : 'no job was saved'}.\n`)
    return exitCode
  }
  const lines = [
    `${replaces ? 'Replaced' : 'Saved'} the job ${id}, which runs every ${
      timingText(timing)
    }. To check it, run: ${program} jobs`,
    ...plan.notes ?? []
  ]
  if (earlier?.at !== undefined && at === undefined) {
    lines.push(`It no longer runs at ${earlier.at}. To keep that time, repeat the command with --at ${earlier.at}`)
  }
  if (earlier?.job !== undefined && !isDeepStrictEqual(earlier.job.args, args)) {
    lines.push(`It used to run: ${commandOf(earlier.job)}`, `It now runs: ${commandOf({ kind, args })}`)
  }
  // The registrations of another user cannot be found.
  if (isOwn && await serviceOf(folder.path, environment).then(readRegistration).catch(() => undefined) === undefined) {
    lines.push(
      `Autostart is off, and the job runs only while the server does. Unless a system service starts the server, run: ${program} autostart on`
    )
  }
  err(lines.map((line) => `${printable(line)}\n`).join(''))
  return exitCode
}

/** Throws UsageError if root's record of the folder has a setting that the server's user would not see. */
async function requireBaseSettings (context: Context<PublishFlags>, name: string, path: string): Promise<void> {
  const { record } = await RecordStore.open(context, { name, path })
  const { merge, encryptTo } = context.flags
  const given = (await Exclusions.read(context.flags)).of(path).map(optionOf)
  const missing = record.recipients !== undefined && encryptTo.length === 0
    ? '--encrypt-to'
    : record.merges === true && merge === undefined
    ? '--merge'
    : record.exclusions.map(optionOf).find((option) => !given.includes(option))
  if (missing === undefined) return
  throw new UsageError(
    `this folder publishes with ${missing}, but the server runs as another user, who has no record of that. Repeat the command with ${missing}`
  )
}

/** A private key that was given by mistake must not reach the disk, or the arguments of a process. */
async function requirePublicKeys (encryptTo: readonly string[]): Promise<void> {
  if (encryptTo.length > 0) await (await import('../../../folders/disk/encryption.ts')).encryptionTo(encryptTo)
}

/** Returns the absolute path of a local source. It keeps its links, so that the job follows one that is switched. */
async function localSource (context: Context<PublishFlags>, { isOwn }: JobServer, name: string): Promise<string> {
  const { args: [source = ''], flags: { encryptTo } } = context
  const real = await realpath(source).catch((cause: unknown) => {
    throw fileError('open', source, cause)
  })
  if (!isOwn) await requireBaseSettings(context, name, real)
  await requirePublicKeys(encryptTo)
  // The system applies `..` after it has followed a link, and `resolve` before.
  return await realpath(resolve(source)).catch(() => undefined) === real ? resolve(source) : real
}

/** Returns the `/ipns/` path. It lacks the credentials and the query that a gateway URL can have. */
function ipnsSource ({ args: [source = ''], flags }: Context<PublishFlags>): string {
  const path = parseTarget(source)
  if (!path.startsWith('/ipns/')) {
    throw new UsageError('--every needs a folder, a file or an /ipns/ path, because the content of a CID never changes')
  }
  if (flags.encryptTo.length === 0) return path
  throw new UsageError('--encrypt-to applies only to a file or folder on this computer. Download the content first')
}

/** Returns the flags in a form that does not depend on the working folder. */
const withAbsolutePaths = <Given extends ExclusionFlags>(flags: Given) => ({
  ...flags,
  ignoreFile: flags.ignoreFile.map((file) => resolve(file)),
  excludeBase: flags.exclude.length + flags.ignoreFile.length === 0 ? undefined : resolve(flags.excludeBase ?? '.')
})

/** Runs a publish to `name` on the server, and saves it if it succeeds. Returns the exit code. */
export async function createPublishJob (
  context: Context<PublishFlags>,
  definitions: Flags,
  { name, isLocal }: { readonly name: string, readonly isLocal: boolean }
): Promise<number> {
  const words = splitFlags('publish', definitions, { ...withAbsolutePaths(context.flags) })
  const server = await serverFor(context)
  const source = isLocal ? await localSource(context, server, name) : ipnsSource(context)
  return await create(context, server, { ...words, kind: 'publish', target: name, operands: [source] })
}

/** Runs a sync with `name` on the server, and saves it if it succeeds. Returns the exit code. */
export async function createSyncJob (
  context: Context<Omit<PublishFlags, 'merge'> & { readonly identity: readonly string[] }>,
  definitions: Flags,
  name: string
): Promise<number> {
  const [{ args: [folder = ''], flags }, merging] = [context, { ...context, flags: { ...context.flags, merge: true } }]
  const server = await serverFor(context)
  const isNew = !existsSync(folder)
  const source = isNew ? resolve(folder) : await localSource(merging, server, name)
  const remembered = isNew ? undefined : await RecordStore.open(context, { name, path: await realpath(source) })
  const given = flags.identity.length > 0 ? flags.identity : remembered?.record.identities ?? []
  // A private key that was given by mistake must not reach the disk, or the arguments of a process.
  if (given.length > 0) await (await import('../../../folders/disk/encryption.ts')).requireUnattendedKeys(given)
  await requirePublicKeys(flags.encryptTo)
  const identity = given.map((file) => resolve(file))
  const words = splitFlags('sync', definitions, { ...withAbsolutePaths(flags), name, identity })
  const notes = identity.map((file) =>
    `The job saves the path ${file}, and not the key. It fails while that file is missing.`
  )
  return await create(context, server, { ...words, kind: 'sync', target: name, operands: [source], notes })
}

/** Runs a backup on the server, and saves it if it succeeds. Returns the exit code. */
export async function createBackupJob (
  context: Context<Values<typeof filterFlags>>,
  definitions: Flags
): Promise<number> {
  const words = splitFlags('backup', definitions, context.flags)
  const server = await serverFor(context)
  const { names, ...identity } = backupIdentity(context)
  return await create(context, server, { ...words, ...identity, operands: [identity.target, ...names] })
}
