/** Keeps code from depending on the wording of errors. It recognizes errors by the usual names of their variables. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'

const root = join(import.meta.dirname, '../../..')

const message = String.raw`(?:\.message|\berrorText\([\w.]+\))`
const text = String.raw`(?:${message}|\b(?:message|reason|error|cause|problem|failure))`
const matching = [
  String.raw`${text}\??\.(?:includes|startsWith|endsWith|match|matchAll|search|indexOf|toLowerCase)\(`,
  String.raw`\.(?:test|exec)\([\w.#?]*${text}\)`,
  String.raw`${message} [!=]== (?!''|undefined|'string')`,
  String.raw`\b(?:message|error|cause|failure) [!=]== ['"\x60][\w:]+ [a-z]`,
  // A search for a phrase, whatever the variable is called.
  String.raw`\.(?:includes|startsWith|endsWith)\(['"][a-z]+ [a-z]`,
  String.raw`(?:= |[[(]|^\s+)/[^/*\s][^/]*[a-z] [a-z]+ [a-z][^/]*/[a-z]*(?:[.,]|$)`
].map((source) => new RegExp(source))
const conversion = /\bString\((?:error|cause|reason|failure)\)/

const isMatching = (line: string): boolean => matching.some((pattern) => pattern.test(line))

const linesWhere = (isWrong: (line: string) => boolean, ...allowed: readonly string[]): readonly string[] =>
  globSync('{src,node,web}/**/*.{ts,tsx}', { cwd: root }).filter((file) => allowed.every((path) => file !== join(path)))
    .flatMap((file) =>
      readFileSync(join(root, file), 'utf8').split('\n')
        .filter((line) => !/^\s*(?:\/\/|\/?\*)/.test(line) && isWrong(line)).map((line) => `${file}: ${line.trim()}`)
    )

it('only src/base/foreign-errors.ts matches the text of an error', () => {
  const mistakes = [
    'errorText(error).includes(phrase)',
    'spaceError.test(info.error)',
    'error.message === expected',
    "error === 'pin is not part of the pinset'",
    "text.startsWith('could not join')",
    'const spaceError = /store is full/i'
  ]
  expect(mistakes.filter(isMatching)).toEqual(mistakes)
  expect(linesWhere(isMatching, 'src/base/foreign-errors.ts')).toEqual([])
})

it('only errorText converts a thrown value to text', () => {
  expect(linesWhere((line) => conversion.test(line), 'src/base/component.ts')).toEqual([])
})
