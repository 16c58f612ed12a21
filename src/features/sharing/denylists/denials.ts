/** Combines the denials of the cluster with the denylists of this machine. */
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { formatCid } from '../../../base/encoding/cid-text.ts'
import { type Denial, denialsIn } from '../../../cluster/withdrawals/denials.ts'
import type { WithdrawalSet } from '../../../cluster/withdrawals/withdrawal-set.ts'
import { denialHashOf, type Denials, type Denied, type PathRoot } from '../../../model/blocks/denial.ts'
import type { Denylist } from './denylist.ts'

/** A request asks about the same folders several times, so the recent verdicts are kept. */
const [maxVerdicts, maxKeyLength] = [4096, 512]

/** A later list overrides an earlier one, but none overrides the cluster. */
function deniedBy (cluster: ReadonlyMap<string, Denial>, lists: readonly Denylist[]): Denied | undefined {
  if (cluster.size === 0 && lists.every(({ size }) => size === 0)) return undefined
  const lastFirst = lists.toReversed()
  async function isListed (root: PathRoot, path: string): Promise<boolean> {
    if (cluster.size > 0 && path === '' && typeof root !== 'string' && cluster.has(denialHashOf(root))) return true
    for (const list of lastFirst) {
      const verdict = await list.verdictOf(root, path)
      if (verdict !== undefined) return verdict
    }
    return false
  }
  const verdicts = new LruMap<string, boolean>(maxVerdicts)
  return {
    has: async (root, path = '') => {
      const key = `${typeof root === 'string' ? `/ipns/${root}` : formatCid(root)}/${path}`
      const verdict = verdicts.get(key) ?? await isListed(root, path)
      if (key.length <= maxKeyLength) verdicts.set(key, verdict)
      return verdict
    }
  }
}

/** `listsOf` must return the same array until a list changes. */
export function combinedDenials (
  records: Pick<WithdrawalSet, 'denials'>,
  listsOf: () => Promise<readonly Denylist[]>
): Denials {
  let last: { readonly cluster: unknown, readonly lists: unknown, readonly denied: Denied | undefined } | undefined
  return async () => {
    const [lists, cluster] = [await listsOf(), denialsIn(records)]
    if (last?.cluster !== cluster || last.lists !== lists) last = { cluster, lists, denied: deniedBy(cluster, lists) }
    return last.denied
  }
}
