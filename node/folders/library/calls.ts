/** Converts the arguments of the exported functions to those of the modules that do the work. */
import type { NameState } from '../../../src/content/versions/names.ts'
import { parseName } from '../../../src/content/versions/syntax.ts'
import { type Confirmable, confirmable, type Decision } from '../../../src/features/folders/types.ts'
import type { ClientContext } from '../../client/context.ts'
import { allowedHidden, publishOptionsOf } from '../../client/version-options.ts'
import type { Decide } from '../send/open-folder.ts'
import type { FolderOptions } from '../send/settings.ts'
import { describePlan, emptyPlan } from './plans.ts'
import { type FolderCallOptions, type FolderCluster, FolderDecisionError, type SendFolderOptions } from './types.ts'

export function contextOf (cluster: FolderCluster, options: FolderCallOptions): ClientContext {
  const { context, signal = new AbortController().signal, environment = process.env, onMessage, onProgress } = options
  signal.throwIfAborted()
  return context ?? {
    client: 'json' in cluster ? cluster.json : cluster,
    signal,
    environment,
    program: 'pinswarm',
    err: (text) => {
      for (const line of text.split('\n')) if (line !== '') onMessage?.(line)
    },
    progress: onProgress
      && ((total, phase) => ({
        update: (bytes) => onProgress({ phase, bytes: Math.min(bytes, total ?? bytes), total }),
        clear: () => {}
      }))
  }
}

/** A program without type checks may pass a single value. */
export const listOf = <T extends string>(values: readonly T[] | T = []): readonly T[] =>
  typeof values === 'string' ? [values] : values

export function nameOf ({ name }: { readonly name?: unknown }): string {
  if (typeof name !== 'string') throw new TypeError('the option "name" must be a string')
  return parseName(name)
}

const isConfirmable = (kind: Decision['kind']): kind is Confirmable => confirmable.some((each) => each === kind)

/** Returns the options for `openFolder`, without those that only a publish has. */
export function folderOptionsOf (options: SendFolderOptions, state: NameState | undefined): FolderOptions {
  const { share = false, allowHidden, exclude, ignoreFile, unexclude, encryptTo, confirm } = options
  const { keep, keepFor, keepDaily, keepMonthly } = options
  const { copies, excludeBase, allowPlaintext, preserveMode, preserveMtime, ofJob } = options
  const settings = {
    share,
    allowHidden: listOf(allowHidden),
    keep,
    keepFor,
    keepDaily,
    keepMonthly,
    copies: typeof copies === 'number' ? [copies, copies] as const : copies
  }
  return {
    share,
    exclude: listOf(exclude),
    ignoreFile: listOf(ignoreFile),
    excludeBase,
    unexclude: listOf(unexclude),
    encryptTo: listOf(encryptTo),
    hideNames: options.hideNames,
    allowPlaintext,
    allowKeys: options.allowKeys,
    preserveMode,
    preserveMtime,
    ofJob,
    dryRun: options.dryRun === true,
    confirm: listOf(confirm).filter(isConfirmable),
    hidden: allowedHidden(settings, state),
    version: publishOptionsOf(settings, state),
    merge: undefined,
    full: false,
    changeRecipients: false
  }
}

/** Returns the function that has decisions made. It asks only once about each, even if the name changes meanwhile. */
export function deciderOf ({ decide }: SendFolderOptions): Decide {
  const accepted = new Set<string>()
  return async (all, record, planned) => {
    const decisions = all.filter(({ problem }) => !accepted.has(problem))
    if (decisions.length === 0) return
    const plan = { ...planned === undefined ? emptyPlan(record) : describePlan(record, planned), decisions }
    const canAsk = decisions.every(({ kind }) => isConfirmable(kind))
    for (const [at, decision] of decisions.entries()) {
      if (!canAsk || await decide?.(decision, plan) !== true) {
        throw new FolderDecisionError({ ...plan, decisions: decisions.slice(at) })
      }
      accepted.add(decision.problem)
    }
  }
}
