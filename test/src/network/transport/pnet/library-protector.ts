/** Adapts `@libp2p/pnet` to ProtectorFactory, as the reference for compatibility tests. */
import { preSharedKey } from '@libp2p/pnet'
import { base16 } from 'multiformats/bases/base16'
import type { ProtectorFactory } from '../../../../../src/network/transport/pnet/psk.ts'

/** Creates a `@libp2p/pnet` protector, which expects the secret in swarm key file format. */
export const pnetProtector: ProtectorFactory = ({ secret, timeout = 5000 }) =>
  preSharedKey({
    psk: new TextEncoder().encode(`/key/swarm/psk/1.0.0/\n/base16/\n${base16.baseEncode(secret)}\n`),
    timeout
  })
