/** Tests the decoding of text files. Errors give the file name, the line and a remedy. */
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { decodeText, parseJsonText, TextPieces } from '../../../../src/base/input/text.ts'
import { latin1, utf16 } from './encodings.ts'

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text)
const messageOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    return (error as Error).message
  }
  return 'accepted'
}

describe('text file decoding', () => {
  it('decodes UTF-8 and UTF-16 with byte-order marks', () => {
    const text = 'Zürich 🦆\r\nÖland\n'
    for (const bytes of [utf8(text), utf8(`\uFEFF${text}`), utf16(text, 'little'), utf16(text, 'big')]) {
      expect(decodeText(bytes)).toBe(text)
    }
    for (const bytes of [[], [0xef, 0xbb, 0xbf], [0xff, 0xfe], [0xfe, 0xff]]) {
      expect(decodeText(Uint8Array.from(bytes))).toBe('')
    }
  })

  it('rejects other encodings and reports the line', () => {
    expect(messageOf(() => decodeText(latin1('a\nb\r\nZürich\nKöln\n'), 'pins.json'))).toBe(
      'pins.json: line 3 is not valid UTF-8: save it as UTF-8'
    )
    expect(messageOf(() => decodeText(latin1('ü'), 'list.csv'))).toBe(
      'list.csv: line 1 is not valid UTF-8: save it as UTF-8'
    )
    expect(messageOf(() => decodeText(latin1('Köl\nZ\xfc')))).toBe(
      'the text: line 1 is not valid UTF-8: save it as UTF-8'
    )
    expect(messageOf(() => decodeText(utf16('{}', 'little').subarray(2), 'x.json'))).toBe(
      'x.json: contains NUL bytes and may be UTF-16 without a byte-order mark: save it as UTF-8'
    )
    expect(messageOf(() => decodeText(utf16('{}', 'big').subarray(0, 5), 'x.json'))).toBe(
      'x.json: is not valid UTF-16: save it as UTF-8'
    )
  })

  it('gives the same result for any chunk size', async () => {
    await fc.assert(
      fc.property(
        fc.string({ unit: 'binary' }).filter((text) => !text.includes('\0') && text.isWellFormed()),
        fc.constantFrom('utf8', 'little', 'big'),
        fc.integer({ min: 1, max: 5 }),
        (text, kind, size) => {
          const bytes = kind === 'utf8' ? utf8(`\uFEFF${text}`) : utf16(text, kind as 'little' | 'big')
          const pieces = new TextPieces()
          let read = ''
          for (let at = 0; at < bytes.length; at += size) read += pieces.next(bytes.subarray(at, at + size))
          expect(read + pieces.end()).toBe(text)
        }
      ),
      { numRuns: 30 }
    )
    const pieces = new TextPieces('pins.json')
    expect(messageOf(() => {
      for (const byte of latin1('a\nbc\nZürich')) pieces.next(Uint8Array.of(byte))
    })).toBe('pins.json: line 3 is not valid UTF-8: save it as UTF-8')
  })

  it('decodes the first byte immediately if it cannot be the start of a byte-order mark', () => {
    expect(new TextPieces('stdin').next(utf8('\n'))).toBe('\n')
  })
})

describe('JSON', () => {
  it('parses JSON with a byte-order mark', () => {
    expect(parseJsonText('\uFEFF{"a": [1]}')).toEqual({ a: [1] })
  })

  it.each([
    ['{\n  "peername": vm,\n}', 'line 2 column 15'],
    ['{\r\n  "a": "Zürich \\u00fc \\n",\r\n  "b": 1\r\n  "c": 2\r\n}', 'line 4 column 3'],
    ['{"a": [1, 2,]}', 'line 1 column 13'],
    ["{'a': 1}", 'line 1 column 2'],
    ['{"a": 1, // why\n "b": 2}', 'line 1 column 10'],
    ['{"a": 1}\n{"b": 2}', 'line 2 column 1'],
    ['{“a”: 1}', 'line 1 column 2'],
    ['{"a": "x\ny"}', 'line 1 column 9'],
    ['{"a": 01}', 'line 1 column 8'],
    ['{\n  "a": 1', 'line 2 column 9'],
    ['[\n"open]', 'line 2 column 7'],
    ['{"a": True}', 'line 1 column 7']
  ])('reports the syntax error in %j at %s', (text, position) => {
    expect(messageOf(() => parseJsonText(text, 'service.json'))).toBe(`service.json: not valid JSON at ${position}`)
    // Check that the position is still correct if the error comes after several chunks of valid input.
    expect(messageOf(() => parseJsonText(`["${'ö'.repeat(5000)}",\n${text}`))).toBe(
      `the text: not valid JSON at ${position.replace(/\d+/, (line) => String(Number(line) + 1))}`
    )
  })

  it('locates a syntax error after thousands of lines', () => {
    const lines = Array.from({ length: 3000 }, (_, index) => `"line ${index} ü"`).join(',\n')
    expect(messageOf(() => parseJsonText(`[${lines},\noops]`))).toBe('the text: not valid JSON at line 3001 column 1')
  })

  it('reports an empty file, and never quotes the content in errors', () => {
    for (const text of ['', ' \r\n', '\uFEFF']) {
      expect(messageOf(() => parseJsonText(text, 'identity.json'))).toBe('identity.json: is empty')
    }
    expect(messageOf(() => parseJsonText('{"secret": "abcdef" oops', 'x'))).not.toContain('abcdef')
  })
})
