/** Hands each change of the pinset to what follows it. */
import type { PinsetHooks } from '../../consensus/consensus.ts'

/** A consensus is made with these hooks, before the parts that follow the changes. */
export interface PinsetChanges extends PinsetHooks {
  follow: (follower: PinsetHooks) => void
}

export function pinsetChanges (): PinsetChanges {
  const followers: PinsetHooks[] = []
  return {
    pinned: (pin) => {
      for (const follower of followers) follower.pinned(pin)
    },
    unpinned: (cid) => {
      for (const follower of followers) follower.unpinned(cid)
    },
    follow: (follower) => {
      followers.push(follower)
    }
  }
}
