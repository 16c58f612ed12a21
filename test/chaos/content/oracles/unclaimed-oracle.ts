/** Checks that a peer deletes no block that is newer than its records, even if other peers have copies. */
import type { Member } from '../workloads/actions.ts'
import type { Oracle, Violate } from './oracle.ts'

export class UnclaimedOracle {
  /** The keys of each peer's blocks that its records did not explain, until they are lost or a pin releases them. */
  readonly #guarded = new Map<Member, Set<string>>()

  constructor (members: readonly Member[], oracle: Oracle, violate: Violate) {
    for (const member of members) {
      const { name, ipfs, ipfs: { onUnpin, blocks: disk, blocks: { onLoss } } } = member
      const guarded = new Set<string>()
      this.#guarded.set(member, guarded)
      ipfs.onUnpin = (cid) => {
        onUnpin(cid)
        const files = oracle.files().filter(({ root }) => root.equals(cid))
        for (const key of [...disk.keysBelow(cid, -1), ...files.flatMap(({ blocks }) => blocks)]) guarded.delete(key)
      }
      disk.onLoss = (key, cause) => {
        const file = oracle.wanted().find(({ blocks }) => blocks.includes(key))
        if (guarded.delete(key) && cause === 'deleted' && file !== undefined && member.isUp) {
          violate('unclaimed', `${name} deleted a block of ${file.name} that is newer than its records`)
        }
        onLoss(key, cause)
      }
    }
  }

  /** Returns a function for a rollback. The restored records explain the blocks that were not guarded at this time. */
  backUp (member: Member): () => void {
    const guarded = this.#guarded.get(member) ?? new Set<string>()
    const before = new Set(guarded)
    return () => {
      for (const key of guarded) if (!before.has(key)) guarded.delete(key)
    }
  }

  guard (member: Member, keys: Iterable<string>): void {
    for (const key of keys) this.#guarded.get(member)?.add(key)
  }
}
