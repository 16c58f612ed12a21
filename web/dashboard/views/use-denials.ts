/** Loads the list of the content that is denied in the whole cluster. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { takedownApi } from '../../../src/api/definitions/takedown.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import type { Infer } from '../../../src/base/encoding/json-codec.ts'
import type { Session } from '../session/session.ts'
import { useLoaded, valueOf } from '../ui/hooks.ts'

export type Denial = Infer<typeof takedownApi.denials.lines>

const none: readonly Denial[] = []

/** Returns the denials and a function that reloads them. Only the dashboard of a current server lists any. */
export function useDenials (session: Session): readonly [readonly Denial[], () => void] {
  const [loaded, reload] = useLoaded(
    session,
    'denials',
    async (signal) =>
      session.mode === 'tab' || session.account !== undefined
        ? none
        : await toArray(clientOf(takedownApi, session.client.json, { signal }).denials())
  )
  return [valueOf(loaded) ?? none, reload]
}
