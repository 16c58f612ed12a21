/**
 * Assembles a WebAssembly module for Salsa20. It processes four blocks at a time with SIMD, which is four times as fast
 * as JavaScript.
 *
 * The module's memory holds the 16 state words, followed by the data. Words 8 and 9 are the block counter. The exported
 * `xor(at, groups)` XORs `groups * 256` bytes at offset `at` with the keystream in place, and advances the counter.
 */

/** Size of a group of four blocks, in bytes. */
export const groupSize = 256
/** Size of the state at the start of memory, in bytes. */
export const stateSize = 64

const v128 = 0x7b
const i32 = 0x7f
const empty = 0x40

const op = {
  loop: 0x03,
  end: 0x0b,
  brIf: 0x0d,
  localGet: 0x20,
  localSet: 0x21,
  localTee: 0x22,
  i64Load: 0x29,
  i64Store: 0x37,
  i32Const: 0x41,
  i64Const: 0x42,
  i32Add: 0x6a,
  i32Sub: 0x6b,
  i64Add: 0x7c
} as const
const simd = {
  load: 0x00,
  loadSplat32: 0x09,
  store: 0x0b,
  constant: 0x0c,
  shuffle: 0x0d,
  splat64: 0x12,
  or: 0x50,
  xor: 0x51,
  shl32: 0xab,
  shr32: 0xad,
  add32: 0xae,
  add64: 0xce
} as const

function unsigned (value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)]
}

/** Encodes a small non-negative number as signed LEB128. */
const signed = (value: number): number[] =>
  value < 0x40 ? [value] : value < 0x80 ? [value | 0x80, 0] : [(value & 0x7f) | 0x80, ...signed(value >>> 7)]

const wide = (code: number, ...rest: number[]): number[] => [0xfd, ...unsigned(code), ...rest]
const get = (local: number): number[] => [op.localGet, local]
const set = (local: number): number[] => [op.localSet, local]
const constant = (value: number): number[] => [op.i32Const, ...signed(value)]

const at = 0
const groups = 1
const rounds = 2
const word = (index: number): number => 3 + index
const low = word(16)
const high = word(17)
const spare = (index: number): number => word(18 + index)
const locals = 22
const counterOffset = 32

/** Returns the instructions for `target ^= (one + other) <<< bits`, where `<<<` rotates left. */
const mix = (target: number, one: number, other: number, bits: number): number[] => [
  ...get(word(target)),
  ...get(word(one)),
  ...get(word(other)),
  ...wide(simd.add32),
  ...set(spare(0)),
  ...get(spare(0)),
  ...constant(bits),
  ...wide(simd.shl32),
  ...get(spare(0)),
  ...constant(32 - bits),
  ...wide(simd.shr32),
  ...wide(simd.or),
  ...wide(simd.xor),
  ...set(word(target))
]

/** Quarter rounds of one double round: columns, then rows. */
export const quarters: ReadonlyArray<readonly [number, number, number, number]> = [
  [0, 4, 8, 12],
  [5, 9, 13, 1],
  [10, 14, 2, 6],
  [15, 3, 7, 11],
  [0, 1, 2, 3],
  [5, 6, 7, 4],
  [10, 11, 8, 9],
  [15, 12, 13, 14]
]

const doubleRound = quarters.flatMap((
  [a, b, c, d]
) => [...mix(b, a, d, 7), ...mix(c, b, a, 9), ...mix(d, c, b, 13), ...mix(a, d, c, 18)])

/** Selects 32-bit lanes from two vectors, whose lanes are numbered 0 to 3 and 4 to 7. */
const shuffle = (...lanes: number[]): number[] =>
  wide(simd.shuffle, ...lanes.flatMap((lane) => [4 * lane, 4 * lane + 1, 4 * lane + 2, 4 * lane + 3]))
const pick = (one: number, other: number, ...lanes: number[]): number[] => [
  ...get(one),
  ...get(other),
  ...shuffle(...lanes)
]

const loadCounter = [...constant(0), op.i64Load, 3, counterOffset]
/** Builds the vector `[counter + first, counter + second]`. */
const counters = (first: number, second: number): number[] => [
  ...loadCounter,
  ...wide(simd.splat64),
  ...wide(simd.constant, first, 0, 0, 0, 0, 0, 0, 0, second, 0, 0, 0, 0, 0, 0, 0),
  ...wide(simd.add64)
]

const initial = (index: number): number[] =>
  index === 8 ? get(low) : index === 9 ? get(high) : [...constant(0), ...wide(simd.loadSplat32, 2, 4 * index)]
const everyWord = Array.from({ length: 16 }, (_, index) => index)

/** XORs the data at `offset` with the selected lanes of two vectors. */
const xorAt = (offset: number, one: number, other: number, ...lanes: number[]): number[] => [
  ...get(at),
  ...get(at),
  ...wide(simd.load, 0, ...unsigned(offset)),
  ...pick(one, other, ...lanes),
  ...wide(simd.xor),
  ...wide(simd.store, 0, ...unsigned(offset))
]

/** Transposes four keystream words from each of the four blocks, and XORs them into the data of those blocks. */
const putWords = (first: number): number[] => {
  const [a, b, c, d] = [word(first), word(first + 1), word(first + 2), word(first + 3)]
  return [
    ...pick(a, b, 0, 4, 1, 5),
    ...set(spare(0)),
    ...pick(c, d, 0, 4, 1, 5),
    ...set(spare(1)),
    ...pick(a, b, 2, 6, 3, 7),
    ...set(spare(2)),
    ...pick(c, d, 2, 6, 3, 7),
    ...set(spare(3)),
    ...xorAt(4 * first, spare(0), spare(1), 0, 1, 4, 5),
    ...xorAt(64 + 4 * first, spare(0), spare(1), 2, 3, 6, 7),
    ...xorAt(128 + 4 * first, spare(2), spare(3), 0, 1, 4, 5),
    ...xorAt(192 + 4 * first, spare(2), spare(3), 2, 3, 6, 7)
  ]
}

const again = (count: number, by: number): number[] => [
  ...get(count),
  ...constant(by),
  op.i32Sub,
  op.localTee,
  count,
  op.brIf,
  0,
  op.end
]

const body = [
  op.loop,
  empty,
  ...counters(0, 1),
  ...set(spare(0)),
  ...counters(2, 3),
  ...set(spare(1)),
  ...pick(spare(0), spare(1), 0, 2, 4, 6),
  ...set(low),
  ...pick(spare(0), spare(1), 1, 3, 5, 7),
  ...set(high),
  ...everyWord.flatMap((index) => [...initial(index), ...set(word(index))]),
  ...constant(10),
  ...set(rounds),
  op.loop,
  empty,
  ...doubleRound,
  ...again(rounds, 1),
  ...everyWord.flatMap((index) => [...get(word(index)), ...initial(index), ...wide(simd.add32), ...set(word(index))]),
  ...[0, 4, 8, 12].flatMap(putWords),
  ...constant(0),
  ...loadCounter,
  op.i64Const,
  4,
  op.i64Add,
  op.i64Store,
  3,
  counterOffset,
  ...get(at),
  ...constant(groupSize),
  op.i32Add,
  ...set(at),
  ...again(groups, 1),
  op.end
]

const section = (id: number, content: readonly number[]): number[] => [id, ...unsigned(content.length), ...content]
const sized = (content: readonly number[]): number[] => [...unsigned(content.length), ...content]
const name = (text: string): number[] => sized(Array.from(text, (letter) => letter.charCodeAt(0)))

/** Returns the module's binary. `pages` is its memory size in 64 KiB pages. */
export const salsaModule = (pages: number): Uint8Array<ArrayBuffer> => Uint8Array.from([
  0x00,
  0x61,
  0x73,
  0x6d,
  1,
  0,
  0,
  0,
  ...section(1, [1, 0x60, 2, i32, i32, 0]),
  ...section(3, [1, 0]),
  ...section(5, [1, 1, ...unsigned(pages), ...unsigned(pages)]),
  ...section(7, [2, ...name('memory'), 2, 0, ...name('xor'), 0, 0]),
  ...section(10, [1, ...sized([2, 1, i32, ...unsigned(locals), v128, ...body])])
])
