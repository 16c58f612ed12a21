/**
 * Generates inputs by replacing one number in a valid input with a value at or beyond the end of its range. Random
 * mutation needs millions of tries to find such inputs.
 */
import { concat } from '../../src/base/encoding/bytes.ts'

/** Extreme JSON numbers. 1e999 parses as Infinity, and 1e16 is beyond the range of Date. */
const texts = ['1e999', '-1e999', '1e300', '1e16', '-1', '0.5'].map((text) => new TextEncoder().encode(text))
/** Extreme varints: 2^53, and 2^63 - 1, which is rounded up when converted to a double. */
const varints = [[...Array<number>(7).fill(0x80), 0x10], [...Array<number>(8).fill(0xff), 0x7f]]
  .map((bytes) => Uint8Array.from(bytes))
/** Extreme varints are substituted only within this many bytes from the start of an input. */
const header = 16
const maxSeeds = 16

export const extremeInputs = (seeds: readonly Uint8Array[]): readonly Uint8Array[] =>
  seeds.slice(0, maxSeeds).flatMap((seed) => {
    const replaced = (at: number, length: number) => (number: Uint8Array): Uint8Array =>
      concat([seed.subarray(0, at), number, seed.subarray(at + length)])
    const inJson = [...new TextDecoder('latin1').decode(seed).matchAll(/(?<=[:,[])-?[\d.]+(?=[,}\]])/g)]
    return [
      ...inJson.flatMap(({ index, 0: digits }) => texts.map(replaced(index, digits.length))),
      ...[...seed.subarray(0, header).keys()].flatMap((at) => varints.map(replaced(at, 1)))
    ]
  })
