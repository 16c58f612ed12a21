/**
 * A Go peer serves Raft before it has set up RPC, and panics if it applies an entry in between. A Go leader can cause
 * that panic. A pinswarm leader must not, because it waits for the peer's RPC.
 */
import type { DaemonProcess } from '../interop/programs.ts'

const panic = '(*Client).makeCall(0x0'

/** Starts a Go voter. After that panic, starts it once more, unless a pinswarm peer was the leader before or after. */
export async function startGoVoter (
  peer: Pick<DaemonProcess, 'start' | 'log'>,
  pinswarmLeads: () => Promise<boolean>,
  args?: readonly string[]
): Promise<void> {
  const from = peer.log().length
  const ledBefore = await pinswarmLeads()
  try {
    await peer.start(args)
  } catch (cause) {
    if (!peer.log().includes(panic, from)) throw cause
    if (ledBefore || await pinswarmLeads()) {
      throw new Error('a starting Go peer panicked while a pinswarm peer was the leader', { cause })
    }
    await peer.start(args)
  }
}
