/** Commits the deferred adds as soon as the pinset is current enough. */
import { TaskGroup } from '../../base/async/task-group.ts'
import { Wakeable } from '../../base/async/wakeable-sleep.ts'
import { type AbortOptions, errorText, type Startable } from '../../base/component.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import type { PeerContext } from '../components.ts'
import type { DeferredAdd, DeferredAdds } from './deferred-adds.ts'
import type { PinPipeline } from './pin-pipeline.ts'

interface Components extends Pick<PeerContext, 'options' | 'freshness' | 'lookup' | 'clock' | 'log'> {
  readonly deferred: DeferredAdds
  readonly pipeline: Pick<PinPipeline, 'submit'>
  readonly acceptance: { readonly require: (options: AbortOptions) => Promise<void> }
}

/** The time in ms after which the adds that could not be committed are tried again. */
const retryDelay = 10_000

/** Returns false if an add would certainly be deferred again. */
const isDue = ({ options, freshness, deferred }: Components, { requested }: DeferredAdd): boolean =>
  (options.lightPeer === undefined || freshness.knowsHeads)
  && !(deferred.inheritsMark(requested.cid) && ['no', 'wait'].includes(freshness.decide('expose')))

/** Without `isRetry`, a failure is only logged, because the metrics of a server that has just connected may be missing. */
async function commitAll (components: Components, isRetry: boolean, abort: AbortOptions): Promise<void> {
  const { lookup, deferred, pipeline, acceptance, log } = components
  for (const { requested: { cid } } of deferred.all()) {
    // Read the add again, because it may have been removed or repeated meanwhile.
    const add = deferred.get(cid)
    if (add === undefined || !isDue(components, add)) continue
    // An attempt has the holders hash their copies, so first check that it can succeed.
    if (deferred.inheritsMark(cid) && await lookup.objectionToExposure(abort) !== undefined) continue
    try {
      await acceptance.require(abort)
      await pipeline.submit(add.requested, { ...abort, keep: { keepName: add.keepName, keepCopies: add.keepCopies } })
    } catch (error) {
      abort.signal?.throwIfAborted()
      if (isRetry) deferred.failures.set(add, error)
      log.warn(`failed to share the offline add of ${cid.toString()} with the cluster:`, errorText(error))
      // A current peer would have refused this add too, or its pin has expired.
      if (errorCodeOf(error) === 'invalid_pin') await deferred.drop(cid)
    }
  }
}

export function deferredCommits (components: Components): Startable {
  const { freshness, deferred, clock } = components
  const tasks = new TaskGroup(components)
  const sleeper = new Wakeable(clock)
  const stateOf = (): string =>
    [freshness.knowsHeads, freshness.decide('add'), freshness.is('cutOff'), freshness.servers.length].join()
  let unlisten: (() => void) | undefined
  return {
    start: async () => {
      let tried = ''
      unlisten = freshness.onChange(() => !deferred.isEmpty && stateOf() !== tried && sleeper.wake())
      tasks.spawn('committing offline adds', async (abort) => {
        while (!abort.signal.aborted) {
          const isRetry = tried === stateOf()
          tried = stateOf()
          if (deferred.all().some((add) => isDue(components, add))) {
            await freshness.whileMerging(async () => await commitAll(components, isRetry, abort))
          }
          if (stateOf() === tried) await sleeper.sleep(retryDelay, abort.signal)
        }
      })
    },
    stop: async () => {
      unlisten?.()
      await tasks.stop()
    }
  }
}
