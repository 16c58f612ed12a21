/** A checksum for small records. It is needed because LevelDB does not verify checksums when it reads. */

/** Returns the 32-bit FNV-1a hash of an ASCII key and its value. Changing any single byte changes the hash. */
export function checksum (key: string, value: Uint8Array = new Uint8Array()): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193)
  for (const byte of value) hash = Math.imul(hash ^ byte, 0x01000193)
  return hash >>> 0
}
