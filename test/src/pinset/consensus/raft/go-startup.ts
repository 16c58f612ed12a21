/**
 * A Go peer serves Raft before it has set up RPC, and panics if it applies an entry in between. A Go leader can cause
 * that panic. A pinswarm leader must not, because it waits for the peer's RPC.
 */
import type { DaemonProcess } from '../../../../interop/programs.ts'

const panic = '(*Client).makeCall(0x0'
/** Every start can panic while the leader has entries to send. */
const maxStarts = 10

/** Starts a Go voter. After each such panic, starts it again, unless a pinswarm peer was the leader before or after. */
export async function startGoVoter (
  peer: Pick<DaemonProcess, 'start' | 'log'>,
  pinswarmLeads: () => Promise<boolean>,
  args?: readonly string[]
): Promise<void> {
  for (let starts = 1;; starts++) {
    const from = peer.log().length
    const ledBefore = await pinswarmLeads()
    try {
      return await peer.start(args)
    } catch (cause) {
      if (!peer.log().includes(panic, from) || starts === maxStarts) throw cause
      if (ledBefore || await pinswarmLeads()) {
        throw new Error('a starting Go peer panicked while a pinswarm peer was the leader', { cause })
      }
    }
  }
}
