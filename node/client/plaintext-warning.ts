/** Tells a user who stores plaintext in a community who can read it. */
import { clientOf } from '../../src/api/client/client-of.ts'
import type { JsonClient } from '../../src/api/client/json-client.ts'
import { rewardsEnabledApi } from '../../src/api/definitions/rewards-enabled.ts'
import type { ClientContext } from './context.ts'

const asked = new WeakSet<JsonClient>()

/** Prints one line if the cluster pays rewards. Further calls of the same command do nothing. */
export async function warnOfPlaintext ({ client, signal, err }: ClientContext): Promise<void> {
  if (asked.has(client)) return
  asked.add(client)
  // Earlier releases lack the route. The upload itself reports any other failure.
  const rewards = await clientOf(rewardsEnabledApi, client, { signal }).rewardsEnabled().catch(() => undefined)
  if (rewards?.enabled !== true) return
  err(
    'warning: this content is not encrypted, so every member of this community, and anyone who joins it, can read it. To prevent that, use --encrypt-to\n'
  )
}
