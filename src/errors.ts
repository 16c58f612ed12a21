/** Named errors that cross rooms. Check by `name`. Texts are part of the REST and RPC contract. */
import { listText } from './format-list.ts'

/** A CID that is not in the pinset; the REST API maps this text to 404. */
export class PinNotFoundError extends Error {
  override name = 'PinNotFoundError'
  constructor (options?: ErrorOptions) {
    super('pin is not part of the pinset', options)
  }
}

/** A value from outside that does not parse; `field` names the key or parameter at fault. */
export class InvalidValueError extends Error {
  override name = 'InvalidValueError'
  readonly field: string
  constructor (field: string, reason: string, options?: ErrorOptions) {
    super(`${field}: ${reason}`, options)
    this.field = field
  }
}

/** Bytes from the network or a file that break their format or a bound. */
export class DecodeError extends Error {
  override name = 'DecodeError'
}

/** A request the cluster's rules refuse (types, factors, expiry…). */
export class PinRefusedError extends Error {
  override name = 'PinRefusedError'
}

export class FollowerModeError extends Error {
  override name = 'FollowerModeError'
  constructor () {
    super('this peer is configured to be in follower mode. Write operations are disabled')
  }
}

/** Peers that a pin may not go to, or may, for the same reason. The names are those of the REST API. */
export type Candidates = {
  readonly reason: string,
  readonly count: number,
  /** Some of them where there are many; `peername` is empty where it is unknown. */
  readonly peers: ReadonlyArray<{ readonly id: string, readonly peername: string }>
}

export class InsufficientAllocationsError extends Error {
  override name = 'InsufficientAllocationsError'
  readonly needed: number
  readonly wanted: number
  readonly available: number
  /** Every known peer with its reason. */
  readonly candidates: readonly Candidates[] | undefined
  constructor (needed: number, wanted: number, available: number, candidates?: readonly Candidates[]) {
    super(
      `not enough peers to allocate CID. Needed at least: ${needed}. Wanted at most: ${wanted}. Available candidates: ${available}. See logs for more info.`
    )
    this.needed = needed
    this.wanted = wanted
    this.available = available
    this.candidates = candidates
  }
}

/** The peers that an error tells of, where a pin found too few; undefined where it is about something else. */
export const candidatesIn = (error: unknown): readonly Candidates[] | undefined =>
  error instanceof Error && 'candidates' in error ? error.candidates as readonly Candidates[] | undefined : undefined

/** One line: `can hold it: alpha; no metric tag:group: beta, gamma and 3 more`. */
export const candidatesText = (candidates: readonly Candidates[]): string =>
  candidates.map(({ reason, count, peers }) =>
    `${reason}: ${listText(peers.map(({ id, peername }) => peername === '' ? id : peername), count)}`
  ).join('; ')

/** Content was added and pinned, and too few peers took it. The others are asked again by themselves. */
export class FewerCopiesError extends Error {
  override name = 'FewerCopiesError'
  /** `missing`: each peer that does not have it, with its reason. */
  constructor (cid: string, copies: number, needed: number, missing: readonly string[]) {
    super(
      `${cid} is pinned, but stored on ${copies} of at least ${needed} peers. Not on ${
        missing.join('; ')
      }. The cluster goes on trying: see ipfs-cluster-ctl status ${cid}`
    )
  }
}

/** The remote peer answered an RPC with an error. `kind`: Go's ErrType. */
export class RpcError extends Error {
  override name = 'RpcError'
  readonly kind: 'application' | 'server' | 'client' | 'authorization'
  constructor (message: string, kind: 'application' | 'server' | 'client' | 'authorization', options?: ErrorOptions) {
    super(message, options)
    this.kind = kind
  }
}

/** A configuration value that stops the start; `key` is its dotted path. */
export class InvalidConfigError extends Error {
  override name = 'InvalidConfigError'
  readonly key: string
  constructor (key: string, reason: string, options?: ErrorOptions) {
    super(`${key}: ${reason}`, options)
    this.key = key
  }
}
