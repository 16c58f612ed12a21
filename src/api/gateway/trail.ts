/** A rule of a denylist can name a block, or a path below any folder on the way to it. */
import { pathBelow } from '../../content/ipfs/dag/path-below.ts'
import type { Denied, PathRoot } from '../../model/blocks/denial.ts'
import { ApiError } from '../errors.ts'

export const gone = (): ApiError => new ApiError(410, 'the operator of this gateway has taken this content down')

/** Each way to name one file or folder: a root, and the path from there. */
export type Trail = ReadonlyArray<readonly [root: PathRoot, path: string]>

export const extended = (trail: Trail, path: string): Trail =>
  trail.map(([root, above]) => [root, pathBelow(above, path)])

export async function isDenied (denied: Denied | undefined, trail: Trail): Promise<boolean> {
  for (const [root, path] of trail) if (await denied?.has(root, path) === true) return true
  return false
}
