/** Multicodec names of the IPLD codecs that neither kubo nor the embedded store can decode, for error messages. */

/**
 * Each row lists codecs with consecutive multicodec codes. It holds the first code, followed by the codec names
 * separated by spaces.
 */
const rows: ReadonlyArray<readonly [first: number, names: string]> = [
  [0x7b, 'torrent-info torrent-file'],
  [0x80, 'blake3-hashseq leofcoin-block leofcoin-tx leofcoin-pr'],
  [0x86, 'dag-cose'],
  [0x90, 'eth-block eth-block-list eth-tx-trie eth-tx eth-tx-receipt-trie eth-tx-receipt eth-state-trie'],
  [0x97, 'eth-account-snapshot eth-storage-trie eth-receipt-log-trie eth-receipt-log'],
  [0xb0, 'bitcoin-block bitcoin-tx bitcoin-witness-commitment'],
  [0xc0, 'zcash-block zcash-tx'],
  [0xd0, 'stellar-block stellar-tx'],
  [0xe0, 'decred-block decred-tx'],
  [0xf0, 'dash-block dash-tx'],
  [0xfa, 'swarm-manifest swarm-feed beeson'],
  [0x01f0, 'swhid-1-snp'],
  [0x0202, 'car'],
  [0xb403, 'rdfc-1'],
  [0xb601, 'json-jcs']
]

/** Returns text such as `eth-block (0x90)`, or only the number if the codec is not in the table. */
export function unsupportedCodecName (code: number): string {
  const [first = 0, names] = rows.findLast(([start]) => start <= code) ?? []
  const name = names?.split(' ')[code - first]
  const hex = `0x${code.toString(16)}`
  return name === undefined ? hex : `${name} (${hex})`
}
