/** Lets the routes of a server find its names and their versions. */
import { nameNotFound, type Names, type NameVersion } from '../../content/versions/names.ts'
import { ApiError } from '../errors.ts'
import type { RouteContext } from './route.ts'

export function clusterNames ({ cluster }: RouteContext): Names {
  if (cluster.names === undefined) throw new ApiError(404, 'this machine does not support names')
  return cluster.names
}

export interface WantedVersion {
  readonly name: string
  /** @default the current version */
  readonly version?: string | undefined
}

/** Returns a version of a name that the caller may read. Throws if there is none. */
export async function requireVersion (context: RouteContext, { name, version }: WantedVersion): Promise<NameVersion> {
  const state = await clusterNames(context).get(name, { signal: context.request.signal })
  const found = version === undefined ? state?.current : state?.versions.find(({ cid }) => cid === version)
  if (found === undefined) throw nameNotFound(name, state && version)
  return found
}
