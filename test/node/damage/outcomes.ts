/** The vocabulary of the fault table. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { collect } from '../../contract/values.ts'
import type { AccessName } from './access.ts'
import type { Cluster, Setup, Topology } from './cluster.ts'
import type { Fault, Place } from './faults.ts'
import { addFile, optionsOf, type StoredFile } from './files.ts'
import { until } from './until.ts'

export interface RemedyContext {
  readonly cluster: Cluster
  readonly files: readonly StoredFile[]
  /** Stops the subject, and copies these paths from a backup that has the latest changes. */
  readonly restore: (paths?: readonly string[]) => Promise<void>
  /** Stops the subject, and deletes the part. */
  readonly remove: () => Promise<void>
}

/** A command line of `pinswarm`, or another step of the operator. */
export type Step = string | ((context: RemedyContext) => Promise<void>)

/** What may differ from a cluster without the fault. An empty outcome means that the server needs no help. */
export interface Outcome {
  /** The server does not start, or stops by itself. */
  readonly refuses?: true
  /** The command that shows the fault, if the server does not notice it by itself. */
  readonly foundBy?: string
  /** The cause and the remedy, as the operator reads them. */
  readonly says?: RegExp
  /** The words with which docs/reference/recovery.md says that one machine cannot detect the fault. */
  readonly manual?: string
  /** Exactly the access that works again. */
  readonly returns?: readonly AccessName[]
  /** Afterwards, every file must be safe and readable. */
  readonly remedy?: readonly Step[]
}

/** A string gives the reason why the fault does not apply. */
export type Cell = Outcome | Readonly<Record<Topology, Outcome | string>> | string

export interface Part extends Readonly<Record<Fault, Cell>> {
  readonly name: string
  /** @default 'packs' */
  readonly setup?: Setup
  /** Glob patterns, relative to the folder of the server. */
  readonly paths: readonly string[]
  /** What its folders may contain. A part without this key names only its `paths`. */
  readonly contains?: readonly string[]
  readonly flip?: Place | ((files: readonly StoredFile[]) => Place)
  /** True if it records revocations. CI runs the cells of the pair only for these parts. */
  readonly guardsAccess?: true
}

export function outcomeOf (cell: Cell, topology: Topology): Outcome | string {
  return typeof cell === 'object' && 'lone' in cell ? cell[topology] : cell
}

export const restore: Step = async (context) => await context.restore()
export const start: Step = async ({ cluster }) => await cluster.subject.start()
export const remove: Step = async (context) => await context.remove()

/** Follows "Recover from a lost majority" in docs/raft.md. One voter of two is not a majority. */
export const recoverRaft: Step = async ({ cluster }) => {
  const { root, subject, other: survivor = subject } = cluster
  await cluster.stop()
  await survivor.must(`state export -f ${root}/pins.json`)
  await writeFile(join(survivor.folder, 'peerstore'), '')
  await survivor.must(`state import --force ${root}/pins.json`)
  await survivor.start()
  await survivor.peer.ready()
  if (survivor === subject) return
  await subject.must('state cleanup --force')
  await subject.start([survivor])
}

/** Adds the files again that had their only copy on the subject, as from a backup. Garbage may stay until then. */
export const addAgain: Step = async ({ cluster: { subject, other }, files }) => {
  await subject.start()
  await subject.must('settings set storage-limit=1GB')
  for (const { name, isOnlyCopy } of files) {
    if (isOnlyCopy || other === undefined) await until(async () => await addFile(subject, name, isOnlyCopy))
  }
}

/** Pins the files that this command lists, and that the pinset lacks. */
export const pinListedBy = (command: string): Step => async ({ cluster: { subject }, files }) => {
  await subject.start()
  await subject.peer.ready()
  const { stdout } = await subject.run(command)
  const pinned = (await collect(subject.peer.pins())).map(({ cid }) => String(cid))
  for (const { cid, name, isOnlyCopy } of files) {
    if (!stdout.includes(String(cid)) || pinned.includes(String(cid))) continue
    await until(async () => await subject.client.pin(cid, optionsOf(subject, name, isOnlyCopy)))
  }
}

/** A nightly backup may run before the operator acts. It must not pass for a complete one. */
export const expectBackupFails: Step = async ({ cluster: { subject, root } }) => {
  const { code, stderr } = await subject.run(`backup ${root}/nightly`)
  if (code === 0) throw new Error(`the backup of an incomplete pinset succeeded: ${stderr}`)
}
