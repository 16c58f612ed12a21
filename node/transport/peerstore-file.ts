/** Reads and writes the `peerstore` file, which lists the last known peer addresses, one per line. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import type { Logger } from '../../src/base/component.ts'
import { errorText } from '../../src/base/component.ts'
import { decodeText } from '../../src/base/input/text.ts'
import { isNamed, isRelayed, peerOf } from '../../src/network/transport/addresses.ts'
import type { KnownPeer } from '../../src/network/transport/transport.ts'
import { bytesIfExists, writeAtomic } from '../system/files.ts'

/** Maximum number of bytes to parse from the file. */
const limit = 16_777_216

/**
 * Decodes the file, logging an error but continuing if it is not UTF-8. Addresses are ASCII, so a comment in another
 * encoding is harmless.
 */
function textOf (bytes: Uint8Array, path: string, log: Logger): string {
  try {
    return decodeText(bytes, path)
  } catch (error) {
    log.error('%s', errorText(error))
    return new TextDecoder().decode(bytes)
  }
}

/**
 * Returns the addresses in the file, or none if the file is missing. Lines that do not start with `/` are comments.
 * Invalid addresses are logged and skipped.
 */
export async function readPeerstore (path: string, log: Logger): Promise<readonly Multiaddr[]> {
  const bytes = await bytesIfExists(path) ?? new Uint8Array()
  if (bytes.length > limit) log.error('%s exceeds the limit of %d bytes, ignoring the rest', path, limit)
  const text = textOf(bytes.subarray(0, limit), path, log)
  const addresses: Multiaddr[] = []
  for (const [index, line] of text.split(/\r\n|[\r\n]/).entries()) {
    const entry = line.trim()
    if (!entry.startsWith('/')) continue
    try {
      const address = multiaddr(entry)
      if (peerOf(address) === undefined) throw new Error('missing /p2p/<peer id>')
      addresses.push(address)
    } catch (error) {
      log.error('%s line %d: invalid peer address: %s', path, index + 1, errorText(error))
    }
  }
  return addresses
}

/** Replaces the file atomically. Omits relayed addresses. If a peer has DNS addresses, only those are written. */
export async function writePeerstore (path: string, peers: readonly KnownPeer[]): Promise<void> {
  const lines = peers.flatMap(({ addresses }) => {
    const direct = addresses.filter((address) => !isRelayed(address))
    const named = direct.filter(isNamed)
    return (named.length > 0 ? named : direct).map(String)
  })
  await writeAtomic(path, [...new Set(lines)].toSorted().map((line) => `${line}\n`).join(''), 0o644)
}
