/** `ipfs-cluster-ctl peers drain`. */
import { drainJson } from '../../../../../src/api/definitions/peers.ts'
import { ApiError } from '../../../../../src/api/errors.ts'
import { backoffTime } from '../../../../../src/base/async/backoff.ts'
import { systemClock } from '../../../../../src/base/component.ts'
import type { JsonObject } from '../../../../../src/base/encoding/go/json.ts'
import { command, type CtlContext, toggle, UsageError } from '../../command.ts'
import { duration } from '../../flags/duration.ts'
import { drainProgress, formatBlocked, formatDrain, statusOnlyNote, unprotectedWarning } from '../../format/drain.ts'
import { resolveMachine } from '../../lookup/machines.ts'
import { printableJson } from '../../output.ts'
import { isInteractive, statusLine } from '../../progress/progress.ts'
import { WaitTimeoutError } from '../../wait.ts'
import { soleSignerWarning } from '../share/ipns.ts'

/**
 * The minimum delay between status requests, as a multiple of the duration of a request. It limits the load on the
 * peer, which scans the pinset for each request. The shorter of the last two durations is used, because a single
 * request can be unusually slow if it starts a long check and waits for it.
 */
const restFactor = 4

/** Polls until the drain is complete or cancelled, or `timeout` ms have passed. Returns the last status. */
async function waitForDrain (
  { client, signal, err }: CtlContext,
  first: JsonObject,
  timeout: number
): Promise<JsonObject> {
  const line = isInteractive() ? statusLine(err) : undefined
  const deadline = timeout === 0 ? Infinity : performance.now() + timeout
  let [json, took, tookBefore, shown, listed] = [first, 0, 0, '', '']
  try {
    for (let polls = 1;; polls++) {
      const status = drainJson.decode(printableJson(json), 'drain')
      if (status.complete || !status.draining || performance.now() >= deadline) return json
      const progress = drainProgress(status)
      // List the blocked pins when their reasons change, and not each time that one of them moves on.
      const reasons = [...new Set(status.blockedPins.map(({ reason }) => reason))].sort().join()
      if (line === undefined && progress !== shown) err(`${progress}\n`)
      if (reasons !== listed) {
        line?.clear()
        err(formatBlocked(status))
      }
      line?.update(progress)
      shown = progress
      listed = reasons
      const pause = Math.max(backoffTime(polls, 250, 2000), restFactor * Math.min(took, tookBefore))
      await systemClock.sleep(Math.max(0, Math.min(pause, deadline - performance.now())), { signal })
      const started = performance.now()
      json = await client.peerDrainStatus(status.peer, { signal })
      tookBefore = took
      took = performance.now() - started
    }
  } finally {
    line?.clear()
  }
}

function explainMissingRoute (error: unknown): never {
  if (!(error instanceof ApiError) || error.code !== 404) throw error
  throw new ApiError(
    404,
    'the contacted machine does not support draining. Contact a server that runs a current pinswarm'
  )
}

export const peersDrain = command({
  usage: '<NAME|ID>',
  notes: 'Only pinswarm accepts a NAME. `pinswarm peers ls` lists the names.',
  description:
    `Moves all files of a machine to other machines, and allocates no new files to it. A file leaves the machine only after enough other holders have checked that they have all of its blocks, and one of them has hashed them. Draining requires repair: see "pinswarm service replication enable". The drain continues without this command, and lasts until it is cancelled or the machine is removed. By default, no file leaves the machine in the first 15 minutes after the reconciler has started.

A drain is complete when no file is allocated to the machine, and another server has hashed each of its files that are kept on all machines, and each of its retained copies. With --wait, the exit code is 0 only if the drain is complete.

IPNS keys do not move. The command names the addresses whose key only this machine has.`,
  examples: [
    ['peers drain --wait attic', 'drain a machine, and wait until it can be removed'],
    ['peers drain --status 12D3KooW…', 'show the progress and the blocked files'],
    ['peers drain --cancel 12D3KooW…', 'allocate files to the machine again']
  ],
  flags: {
    wait: toggle('show the progress until the drain is complete', 'w'),
    waitTimeout: duration('timeout for --wait, such as 30m or 12h (default: none)', 'wt'),
    status: toggle('show the state of the drain without starting it'),
    cancel: toggle('cancel the drain; files that have moved do not move back')
  },
  run: async (context) => {
    const { client, args, flags, out, err, signal, program } = context
    if (flags.cancel && (flags.wait || flags.status)) throw new UsageError('--cancel excludes --wait and --status')
    const peer = await resolveMachine(context, args[0])
    if (flags.cancel) return await client.peerDrainCancel(peer, { signal }).catch(explainMissingRoute)
    if (!flags.status) await client.peerDrain(peer, { signal }).catch(explainMissingRoute)
    const first = await client.peerDrainStatus(peer, { signal }).catch(explainMissingRoute)
    const before = drainJson.decode(first, 'drain')
    if (before.draining && before.unprotected > 0) err(unprotectedWarning(before))
    err(await soleSignerWarning(context, peer))
    const last = flags.wait ? await waitForDrain(context, first, flags.waitTimeout) : first
    await out.value(last, (value) => formatDrain(drainJson.decode(value, 'drain'), program))
    const { complete, draining } = drainJson.decode(last, 'drain')
    if (complete) err(statusOnlyNote(drainJson.decode(last, 'drain')))
    if (!flags.wait || complete) return
    if (!draining) throw new Error('the drain was cancelled, or has not been started')
    throw new WaitTimeoutError(`the drain is not complete after ${flags.waitTimeout / 1000} seconds, and continues`)
  }
})
