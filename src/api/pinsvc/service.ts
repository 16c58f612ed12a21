/** The operations behind the routes of the Pinning Service API, for one caller. */
import { ApiError } from '../errors.ts'
import type { PinBody } from './body.ts'
import type { ListOptions } from './query.ts'
import type { PinView } from './status.ts'

export interface PinService {
  /** Yields the pins with one of the `cids`, or all. It may leave out those that do not meet the `conditions`. */
  readonly list: (options: Pick<ListOptions, 'cids' | 'conditions'>) => AsyncIterable<PinView>
  readonly get: (id: string) => Promise<PinView | undefined>
  readonly add: (body: PinBody) => Promise<PinView>
  readonly replace: (id: string, read: () => Promise<PinBody>) => Promise<PinView>
  readonly remove: (id: string) => Promise<void>
}

export const pinNotFound = (): Error => new ApiError(404, 'pin not found')
