/** What of a changed configuration a running peer takes over, and what waits for its next start. */
import { isObject } from '../encoding/object-fields.ts'
import type { Config } from './config.ts'
import { encodeConfig } from './encode.ts'
import type { Json } from './json.ts'
import type { HttpApiConfig } from './sections/http-api.ts'

export interface TakenOver {
  /** What the peer runs with now. */
  readonly config: Config
  /** Dotted keys; never values, which may be secrets. */
  readonly taken: readonly string[]
  /** Keys that need a new start. */
  readonly waiting: readonly string[]
}

/** Group, component and key: what is below is part of the value. */
const depth = 3

/** Dotted keys of what differs. */
function changedKeys (one: Json | undefined, other: Json | undefined, path: readonly string[] = []): readonly string[] {
  if (path.length < depth && isObject(one) && isObject(other)) {
    return [...new Set([...Object.keys(one), ...Object.keys(other)])].flatMap((key) =>
      changedKeys(one[key], other[key], [...path, key])
    )
  }
  return JSON.stringify(one) === JSON.stringify(other) ? [] : [path.join('.')]
}

/** An API without a login gets none while it runs, nor loses the one that it has. */
const withLogin = <T extends HttpApiConfig | undefined>(
  api: T,
  { basicAuthCredentials = null }: Partial<HttpApiConfig> = {}
): T =>
  api === undefined || api.basicAuthCredentials === null || basicAuthCredentials === null
    ? api
    : { ...api, basicAuthCredentials }

/** Taken over are `consensus.crdt.trusted_peers`, and `basic_auth_credentials` of APIs that have some before and after. */
export function takeOver (running: Config, next: Config): TakenOver {
  const config: Config = {
    ...running,
    consensus: {
      ...running.consensus,
      crdt: { ...running.consensus.crdt, trustedPeers: next.consensus.crdt.trustedPeers }
    },
    api: {
      ...running.api,
      restapi: withLogin(running.api.restapi, next.api.restapi),
      pinsvcapi: withLogin(running.api.pinsvcapi, next.api.pinsvcapi)
    }
  }
  const [before, now, then] = [running, config, next].map((each) => encodeConfig(each))
  return { config, taken: changedKeys(before, now), waiting: changedKeys(now, then) }
}
