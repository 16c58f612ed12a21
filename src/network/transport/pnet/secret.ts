/** Parses the cluster secret, the 64 hex characters that make the swarm private. */
import { base16 } from 'multiformats/bases/base16'
import { InvalidConfigError } from '../../../base/errors.ts'

/**
 * Returns the 32 bytes of `cluster.secret`, or undefined for the empty string, which disables the private network.
 * Errors never include the secret.
 */
export function parseSecret (hex: string): Uint8Array | undefined {
  if (hex === '') return undefined
  if (!/^[0-9a-fA-F]{64}$/.test(hex)) {
    throw new InvalidConfigError(
      'cluster.secret',
      `must be 64 hexadecimal characters (32 bytes), not ${hex.length}${
        /^[0-9a-fA-F]*$/.test(hex) ? '' : ' including non-hexadecimal characters'
      }`
    )
  }
  return base16.baseDecode(hex.toLowerCase())
}
