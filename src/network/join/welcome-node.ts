/**
 * A short-lived libp2p node for one connection that was made with an invitation key. The joining peer and the issuer
 * each run such a node. It has no services, so the holder of an invitation can neither use nor list the protocols of
 * the cluster.
 */
import type { Upgrader } from '@libp2p/interface'
import { noise } from '@libp2p/noise'
import { yamux } from '@libp2p/yamux'
import type { Libp2p, Libp2pOptions } from 'libp2p'
import { createLibp2p } from 'libp2p'

export const welcomeProtocol = '/pinswarm/welcome/1.1.0'
/** The version of the welcome protocol that pinswarm 0.4.0 uses. Its request contains only the peer's name. */
export const nameOnlyProtocol = '/pinswarm/welcome/1.0.0'
/** Maximum lifetime of a connection that was made with an invitation key, in ms. */
export const welcomeTimeout = 30_000

/** Starts the node, runs `use`, and stops the node. */
export async function withWelcomeNode<T> (
  options: Omit<Libp2pOptions, 'services'>,
  use: (node: Libp2p<{ upgrader: Upgrader }>) => Promise<T>
): Promise<T> {
  const node = await createLibp2p({
    ...options,
    connectionEncrypters: [noise()],
    streamMuxers: [yamux({ maxInboundStreams: 4 })],
    connectionMonitor: { enabled: false },
    services: { upgrader: ({ upgrader }: { readonly upgrader: Upgrader }) => upgrader }
  })
  try {
    return await use(node)
  } finally {
    await node.stop()
  }
}
