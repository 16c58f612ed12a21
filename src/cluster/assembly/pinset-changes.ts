/** Forwards each pinset change to its subscribers. */
import type { PinsetHooks } from '../../consensus/consensus.ts'

/** Hooks that can be passed to the consensus before their subscribers exist. */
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
