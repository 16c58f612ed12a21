/**
 * Clears the timers that libp2p components leave running after they stop. The gossipsub heartbeat timer keeps the
 * process alive for up to ten seconds, and two other timers do so for one second. The timers are private properties. If
 * a libp2p release renames them, the only effect is a slower shutdown.
 */
interface Debounced {
  (): void
  readonly stop?: () => void
}
interface Heartbeat {
  stop?: () => Promise<void>
  readonly status?: { readonly heartbeatTimeout?: ReturnType<typeof setTimeout> }
}
interface Internals {
  readonly components?: { readonly addressManager?: { _updatePeerStoreAddresses?: Debounced } }
  readonly services: { readonly identifyPush?: { _push?: Debounced }, readonly pubsub?: Heartbeat }
}

/** Patches a libp2p node before it stops. Returns a function to call after it has stopped. */
export function leftoverTimers (node: object): () => void {
  const { components, services: { identifyPush, pubsub } } = node as Internals
  const stop = pubsub?.stop?.bind(pubsub)
  // Clear the heartbeat timer before calling gossipsub's `stop`, because `stop` discards the timer's handle.
  if (pubsub !== undefined && stop !== undefined) {
    pubsub.stop = async () => {
      clearTimeout(pubsub.status?.heartbeatTimeout)
      await stop()
    }
  }
  return () => {
    identifyPush?._push?.stop?.()
    components?.addressManager?._updatePeerStoreAddresses?.stop?.()
    // Replace `_push` and `_updatePeerStoreAddresses` with no-ops, because a late call to either would restart its
    // timer.
    if (identifyPush !== undefined) identifyPush._push = () => {}
    if (components?.addressManager !== undefined) components.addressManager._updatePeerStoreAddresses = () => {}
  }
}
