/** Returns a function that adds a listener to `listeners` and returns an unsubscribe function. */
export const subscribeTo = (listeners: Set<() => void>) => (listener: () => void): () => void => {
  listeners.add(listener)
  return () => {
    listeners.delete(listener)
  }
}
