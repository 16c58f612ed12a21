/** Finds out with an upload token whether a machine has all of a version. */
import { accountClient } from '../../src/api/client/account.ts'
import { patience } from '../../src/api/client/verdict.ts'
import { backoffTime } from '../../src/base/async/backoff.ts'
import { within } from '../../src/base/async/signals.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import { systemClock } from '../../src/base/component.ts'
import type { NameVersion } from '../../src/content/versions/names.ts'
import type { ClientContext } from './context.ts'

/** Returns true if an online machine has all of a version. Waits a few seconds for a copy that is in progress. */
export async function isHeldInAccount (
  { client, signal }: Pick<ClientContext, 'client' | 'signal'>,
  { name, cid }: NameVersion
): Promise<boolean> {
  return await within(systemClock, patience, { signal }, async (abort) => {
    for (let attempt = 1;; attempt++) {
      const files = await toArray(accountClient(client).files({ name, ...abort }))
      const state = files.find(({ version }) => version === cid)?.state
      if (state !== 'pending') return state === 'safe' || state === 'at_risk'
      await systemClock.sleep(backoffTime(attempt, 100, 1000), abort)
    }
  }).catch(() => signal.throwIfAborted()) === true
}
