/** Applies what folders remember to `add` and `name put`, which keep no base of their own. */
import { basename, dirname, join, resolve } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import type { Exclusion } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { note } from '../../client/notes.ts'
import { UsageError } from '../../system/usage-error.ts'
import { Exclusions, matcherOf } from '../disk/exclusions.ts'
import { realPathOf, statOf } from '../disk/files.ts'
import type { SourceScope } from '../disk/local-walk.ts'
import { currentExclusions } from './exclusions.ts'
import { EncryptedPaths, PlaintextScope } from './plaintext.ts'
import { RecordStore } from './store.ts'

export const plaintextRefusal = (source: string, around: string): Error =>
  new UsageError(
    `${source} ${
      source === around ? 'belongs to an encrypted name' : `is inside the encrypted folder ${around}`
    }, so it is not stored as plaintext. Add --encrypt-to, or --allow-plaintext to let every member read it`
  )

/** Returns true if a folder has already been published to the name as plaintext. */
const publishesPlaintext = ({ hasBase, origin, record }: RecordStore): boolean =>
  hasBase && origin !== 'foreign' && record.merges !== undefined && record.recipients === undefined

/** Returns the encrypted folder that forbids a plaintext source, unless that source already publishes plaintext. */
export const forbiddingFolder = async (
  scope: PlaintextScope,
  store: RecordStore,
  allowPlaintext: boolean | undefined
): Promise<string | undefined> =>
  publishesPlaintext(store) && allowPlaintext !== false ? undefined : await scope.forbiddenBy()

export interface ScopeOptions {
  /** The name that receives the files. It is empty for `add`. */
  readonly name: string
  readonly state?: NameState | undefined
  readonly isEncrypted: boolean
  readonly allowPlaintext: boolean | undefined
}

type Matcher = ReturnType<typeof matcherOf>

async function exclusionsOf ({ record }: RecordStore, path: string): Promise<readonly Exclusion[]> {
  const given = await Exclusions.read({ exclude: [], ignoreFile: [] })
  const { exclusions, problems: [problem] } = await currentExclusions(record, path, { given, unexclude: [] })
  if (problem !== undefined) throw new UsageError(`${problem}. Correct it, or publish the folder first`)
  return exclusions
}

export class SourceScopes {
  readonly #context: ClientContext
  readonly #options: ScopeOptions
  readonly #paths: EncryptedPaths
  /** The exclusions that apply in each folder, including those of the folders above it. */
  readonly #matchers = new Map<string, Promise<Matcher>>()
  readonly #opened: Array<readonly [RecordStore, PlaintextScope]> = []

  constructor (context: ClientContext, options: ScopeOptions) {
    this.#context = context
    this.#options = options
    this.#paths = new EncryptedPaths(context.environment)
  }

  /** Returns what a walk of a source leaves out. Throws if it is inside an encrypted folder. A link is not followed. */
  readonly open = async (given: string): Promise<SourceScope> => {
    const { name, state, isEncrypted, allowPlaintext } = this.#options
    const stats = statOf(given)
    const path = stats.isDirectory() ? realPathOf(given) : join(realPathOf(dirname(resolve(given))), basename(given))
    const isExcludedAbove = await this.#exclusionsAbove(path, stats.isDirectory())
    if (isExcludedAbove('')) {
      throw new UsageError(
        `a folder around ${given} excludes it from ${
          JSON.stringify(name)
        }, so it is not stored. Publish that folder with --unexclude, or copy the entry out of it`
      )
    }
    // A command can have thousands of files as its sources.
    if (!stats.isDirectory() && (isEncrypted || await this.#paths.around(path) === undefined)) return {}
    const store = await RecordStore.open(this.#context, { name, path, state })
    const exclusions = await exclusionsOf(store, path)
    if (isEncrypted) return { exclusions, isExcludedAbove }
    const scope = new PlaintextScope(this.#paths, path, store.record, allowPlaintext)
    const around = await forbiddingFolder(scope, store, allowPlaintext)
    if (around !== undefined) throw plaintextRefusal(path, around)
    this.#opened.push([store, scope])
    return { exclusions, isExcludedAbove, isEncrypted: scope.leavesOut }
  }

  /** Returns a function that checks if a folder above `source` excludes a path, which is relative to `source`. */
  async #exclusionsAbove (source: string, isFolder: boolean): Promise<Matcher> {
    const [{ name, state }, path] = [this.#options, dirname(source)]
    if (name === '' || path === source) return () => false
    const matches = await this.#matchers.getOrInsertComputed(path, async () => {
      const own = matcherOf(await exclusionsOf(await RecordStore.open(this.#context, { name, path, state }), path))
      const above = await this.#exclusionsAbove(path, true)
      return (each) => own(each) || above(each)
    })
    const prefix = basename(source) + (isFolder ? '/' : '')
    return (each) => matches(prefix + each)
  }

  /** Makes the sources remember `--allow-plaintext`. Call it after they have been walked. */
  async remember (): Promise<void> {
    for (const [store, { allowed }] of this.#options.allowPlaintext === undefined ? [] : this.#opened) {
      await store.save({ ...store.record, plaintext: allowed }).catch((error: unknown) => {
        note(this.#context, `warning: --allow-plaintext is not remembered (${errorText(error)})`)
      })
    }
  }
}
