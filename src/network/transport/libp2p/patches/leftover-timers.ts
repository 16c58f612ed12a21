/**
 * Clears two timers that libp2p components leave running after they stop, and that keep the process alive for a second.
 * The timers are private properties. If a libp2p release renames them, the only effect is a slower shutdown.
 */
interface Debounced {
  (): void
  readonly stop?: () => void
}
interface Internals {
  readonly components?: { readonly addressManager?: { _updatePeerStoreAddresses?: Debounced } }
  readonly services: { readonly identifyPush?: { _push?: Debounced } }
}

/** Clears the timers of identify push and of the address manager. Call this after the libp2p node has stopped. */
export function clearLeftoverTimers (node: object): void {
  const { components, services: { identifyPush } } = node as Internals
  identifyPush?._push?.stop?.()
  components?.addressManager?._updatePeerStoreAddresses?.stop?.()
  // Replace `_push` and `_updatePeerStoreAddresses` with no-ops, because a late call to either would restart its timer.
  if (identifyPush !== undefined) identifyPush._push = () => {}
  if (components?.addressManager !== undefined) components.addressManager._updatePeerStoreAddresses = () => {}
}
