/** Reads a name from the connected peer. */
import type { NameState } from '../../../src/content/versions/names.ts'
import { httpStatus } from '../problem.ts'
import type { Session } from './session.ts'

/**
 * Returns the state of a name, or undefined if the name does not exist. Throws on Go peers and earlier releases, which
 * list the pins of a name's versions, but have no API route for names.
 */
export const getName = async (
  { client }: Session,
  name: string,
  signal?: AbortSignal
): Promise<NameState | undefined> =>
  await client.names.get(name, { signal }).catch((error: unknown) => {
    if (httpStatus(error) !== 404) throw error
    throw new Error('this machine does not support names. Use one that runs a newer pinswarm')
  })
