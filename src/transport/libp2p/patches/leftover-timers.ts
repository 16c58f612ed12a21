/**
 * Timers that parts of libp2p leave behind when they stop. They keep a process alive: gossipsub's next heartbeat for up
 * to ten seconds, two others for one second. They are private to the libraries. If a release hides them, a stop only
 * takes longer.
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

/** Of a libp2p node, to be called before it stops; what it returns, afterwards. */
export function leftoverTimers (node: object): () => void {
  const { components, services: { identifyPush, pubsub } } = node as Internals
  const stop = pubsub?.stop?.bind(pubsub)
  // Its own stop forgets which timer it was.
  if (pubsub !== undefined && stop !== undefined) {
    pubsub.stop = async () => {
      clearTimeout(pubsub.status?.heartbeatTimeout)
      await stop()
    }
  }
  return () => {
    identifyPush?._push?.stop?.()
    components?.addressManager?._updatePeerStoreAddresses?.stop?.()
    // What ends late in the library would set them again.
    if (identifyPush !== undefined) identifyPush._push = () => {}
    if (components?.addressManager !== undefined) components.addressManager._updatePeerStoreAddresses = () => {}
  }
}
