/** Payout addresses of peer owners, in the form `scheme:address`. Peers with the same address count as one operator. */
import { keccak_256 as keccak } from '@noble/hashes/sha3.js'
import { toHex } from 'multiformats/bytes'
import { RewardsError } from './errors.ts'

/**
 * Matches a payout address of the form `scheme:address`. It allows only addresses that need no quoting in CSV and that
 * spreadsheets do not interpret as formulas.
 */
export const addressPattern = /^[a-z][a-z\d-]{0,19}:[\w@.+:/-]{1,120}$/

/**
 * Validates and normalizes an address, so that different spellings do not count as different operators. Throws
 * RewardsError.
 */
export function readAddress (text: string): string {
  const bare = text.replaceAll(/\s/g, '')
  const address = bare.replace(/^(?=0x[^:]*$)/i, 'eth:').replace(/^[^:]*/, (scheme) => scheme.toLowerCase())
  if (!addressPattern.test(address)) {
    throw new RewardsError(
      `${
        JSON.stringify(text.slice(0, 150))
      } is not a valid payout address. Use scheme:address, such as eth:0x…, iban:DE… or mailto:…`
    )
  }
  if (address.startsWith('iban:')) return `iban:${checkedIban(address.slice(5).toUpperCase())}`
  return address.startsWith('eth:') ? `eth:0x${checkedEthereum(address.slice(4))}` : address
}

/** Validates an Ethereum address and returns its digits in lowercase. Mixed case encodes a checksum (EIP-55). */
function checkedEthereum (text: string): string {
  if (!/^0x[\da-f]{40}$/i.test(text)) {
    throw new RewardsError(`${text} is not a valid Ethereum address: expected 0x and 40 hexadecimal digits`)
  }
  const [digits, lower] = [text.slice(2), text.slice(2).toLowerCase()]
  const hash = toHex(keccak(new TextEncoder().encode(lower)))
  const marked = lower.replaceAll(
    /[a-f]/g,
    (letter, index: number) => hash.charAt(index) >= '8' ? letter.toUpperCase() : letter
  )
  if (![lower, lower.toUpperCase(), marked].includes(digits)) throw mistyped(text)
  return lower
}

/** Validates the format and checksum of an IBAN (ISO 13616). */
function checkedIban (text: string): string {
  const digits = (text.slice(4) + text.slice(0, 4)).replaceAll(/[A-Z]/g, (letter) => String(parseInt(letter, 36)))
  if (!/^[A-Z]{2}\d{2}[A-Z\d]{8,30}$/.test(text) || BigInt(digits) % 97n !== 1n) throw mistyped(text)
  return text
}

const mistyped = (text: string): RewardsError => new RewardsError(`${text} has an invalid checksum: check it for typos`)
