/**
 * Checks that money sent to a payout address can arrive. These checks are stricter than `readAddress`, and apply only
 * to new claims and admissions: a ledger may already contain addresses that fail them. Browser tabs do not load them.
 */
import { countrySpecs, validateIBAN, ValidationErrorsIBAN } from 'ibantools'
import { base58btc } from 'multiformats/bases/base58'
import { RewardsError } from './errors.ts'

function ibanProblem (iban: string): string | undefined {
  const country = iban.slice(0, 2)
  // National check digits are ignored. Their rules change, and the IBAN's own checksum already detects typos.
  const has = (code: ValidationErrorsIBAN): boolean => validateIBAN(iban).errorCodes.includes(code)
  if (has(ValidationErrorsIBAN.NoIBANCountry)) return `${country} is not a country that uses IBANs`
  if (has(ValidationErrorsIBAN.WrongBBANLength)) {
    return `an IBAN from ${country} has ${countrySpecs[country]?.chars} characters, not ${iban.length}`
  }
  return has(ValidationErrorsIBAN.WrongBBANFormat)
    ? `it does not have the format of an IBAN from ${country}`
    : undefined
}

const zeroAddress = 'it is the zero address, so payments to it are lost'

function solanaProblem (text: string): string | undefined {
  let bytes: Uint8Array
  try {
    bytes = base58btc.baseDecode(text)
  } catch {
    return 'a Solana address is in base58, which has only letters and digits, and no 0, O, I or l'
  }
  if (bytes.length !== 32) return `a Solana address has 32 bytes, not ${bytes.length}`
  return bytes.every((byte) => byte === 0) ? zeroAddress : undefined
}

interface Scheme {
  /** Other names that people use for the scheme. */
  readonly aliases: readonly string[]
  /** Matches text that resembles an address of the scheme. */
  readonly shape: RegExp
  readonly problemOf: (address: string) => string | undefined
}

const schemes = new Map<string, Scheme>([
  ['eth', {
    aliases: ['ethereum', 'ether'],
    shape: /^0x[\da-f]{40}$/i,
    problemOf: (address) => /^0x0+$/.test(address) ? zeroAddress : undefined
  }],
  ['iban', { aliases: ['sepa'], shape: /^[a-z]{2}\d{2}[a-z\d]{8,30}$/i, problemOf: ibanProblem }],
  ['sol', { aliases: ['solana'], shape: /^[a-z\d]{32,44}$/i, problemOf: solanaProblem }]
])

/** Returns true if two words differ by at most one inserted, deleted or replaced letter, or one swap of two letters. */
function isNear (one: string, other: string): boolean {
  let same = 0
  while (same < one.length && one[same] === other[same]) same++
  const [a, b] = [one.slice(same), other.slice(same)]
  return a.slice(1) === b.slice(1) || a.slice(1) === b || a === b.slice(1)
    || `${a.charAt(1)}${a.charAt(0)}${a.slice(2)}` === b
}

/** Currencies whose symbols are one letter away from a checked scheme, and whose addresses look the same. */
const lookalikes = new Set(['etc', 'ethw', 'pol'])

/** Returns the reason why a normalized address cannot be paid, if there is one. Unknown schemes are accepted. */
export function addressProblem (address: string): string | undefined {
  const colon = address.indexOf(':')
  const [name, rest] = [address.slice(0, colon), address.slice(colon + 1)]
  const scheme = schemes.get(name)
  if (scheme !== undefined) return scheme.problemOf(rest)
  if (lookalikes.has(name)) return undefined
  const [meant] =
    [...schemes].find(([known, { aliases, shape }]) =>
      aliases.includes(name) || (shape.test(rest) && [known, ...aliases].some((each) => isNear(name, each)))
    ) ?? []
  return meant === undefined ? undefined : `use the scheme ${meant}: instead of ${name}:`
}

/** Throws RewardsError if a normalized address cannot be paid. */
export function checkNewAddress (address: string): void {
  const problem = addressProblem(address)
  if (problem !== undefined) throw new RewardsError(`${address} is not a valid payout address: ${problem}`)
}
