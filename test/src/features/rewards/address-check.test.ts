import { expect, it } from 'vitest'
import { addressProblem } from '../../../../src/features/rewards/address-check.ts'
import { readAddress } from '../../../../src/features/rewards/address.ts'

const account = `0x${'ab'.repeat(20)}`
const solana = 'So11111111111111111111111111111111111111112'

/** Returns an IBAN with a correct checksum. */
function iban (country: string, bban: string): string {
  const digits = `${bban}${country}00`.replaceAll(/[A-Z]/g, (letter) => String(parseInt(letter, 36)))
  return `iban:${country}${String(98n - BigInt(digits) % 97n).padStart(2, '0')}${bban}`
}

it.each([
  `eth:${account}`,
  `etc:${account}`,
  `polygon:${account}`,
  `sol:${solana}`,
  'iban:DE89370400440532013000',
  'iban:NO9386011117947',
  'iban:MT84MALT011000012345MTLCAST001S',
  'mailto:ann@example.org',
  'ban:ann',
  'constructor:ann'
])('accepts %s', (address) => {
  expect(addressProblem(readAddress(address))).toBeUndefined()
})

it.each([
  [`eth:0x${'0'.repeat(40)}`, 'zero address'],
  [`sol:${'1'.repeat(32)}`, 'zero address'],
  [`sol:${solana.slice(0, -2)}`, 'has 32 bytes, not 30'],
  [`sol:${solana.replace('o', '0')}`, 'base58'],
  [iban('DE', '37040044053201300'), 'has 22 characters, not 21'],
  [iban('US', '370400440532013000'), 'US is not a country that uses IBANs'],
  [iban('DE', '37040044053201300A'), 'format of an IBAN from DE'],
  [`ethereum:${account}`, 'use the scheme eth: instead of ethereum:'],
  [`etherium:${account}`, 'scheme eth:'],
  [`eht:${account}`, 'scheme eth:'],
  [`solana:${solana}`, 'scheme sol:'],
  ['ibn:DE89370400440532013000', 'scheme iban:'],
  ['ibann:DE89370400440532013000', 'scheme iban:']
])('finds the problem of %s, which a ledger may already contain', (address, problem) => {
  expect(readAddress(address)).toBe(address)
  expect(addressProblem(address)).toContain(problem)
})
