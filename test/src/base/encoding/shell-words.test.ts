import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { portableWord, shellWord } from '../../../../src/base/encoding/shell-words.ts'

it.each([
  // The text, and its forms for POSIX, cmd, PowerShell through a batch file, and PowerShell 7.
  ['a@1/b.txt', 'a@1/b.txt', 'a@1/b.txt', 'a@1/b.txt', 'a@1/b.txt'],
  ['C:\\Users\\ana', "'C:\\Users\\ana'", 'C:\\Users\\ana', 'C:\\Users\\ana', 'C:\\Users\\ana'],
  ['my files', "'my files'", '"my files"', '"my files"', "'my files'"],
  ['', "''", '""', `'""'`, "''"],
  ['@a', '@a', '"@a"', '"@a"', "'@a'"],
  ['a,b', 'a,b', '"a,b"', '"a,b"', "'a,b'"],
  ['=ls', "'=ls'", '"=ls"', '"=ls"', "'=ls'"],
  ["Ana's ’", "'Ana'\\''s ’'", `"Ana's ’"`, `"Ana's ’"`, "'Ana''s ’’'"],
  ['$(a) `”', "'$(a) `”'", '"$(a) `”"', '"`$(a) ```”"', "'$(a) `”'"],
  ['R&D', "'R&D'", '"R&D"', `'"R&D"'`, "'R&D'"],
  ['a" & b', `'a" & b'`, '"a"" & b"', `'"a"" & b"'`, `'a" & b'`],
  ['5% off!', "'5% off!'", '"5% off!"', '"5% off!"', "'5% off!'"],
  ['%OS%', '%OS%', '""%"OS"%""', `'""%"OS"%""'`, "'%OS%'"],
  ['a b\\', "'a b'\\\\''", '"a b\\\\"', `'"a b\\\\"'`, "'a b\\'"],
  ['a\nb', "'a\nb'", '"a\\nb"', '"a\\nb"', "'a\\nb'"]
])('quotes %j', (text, ...expected) => {
  expect((['posix', 'cmd', 'powershell', 'pwsh'] as const).map((shell) => shellWord(text, shell))).toEqual(expected)
})

/** Splits a command line by the rules of Microsoft's C runtime, after checking that cmd leaves it unchanged. */
function argumentsOf (line: string): readonly string[] {
  expect(line.replaceAll(/"[^"]*"/g, ''), 'the text outside of quotes').not.toMatch(/["&|<>^]/)
  expect(line, 'a variable').not.toMatch(/%[^"%]+[%:]/)
  const found = ['']
  let isQuoted = false
  for (let rest = line; rest !== '';) {
    const [token = '', backslashes] = /^(\\*)"|^./s.exec(rest) ?? []
    let [text, length] = [token, token.length]
    if (backslashes !== undefined) {
      const isDoubled: boolean = isQuoted && backslashes.length % 2 === 0 && rest[length] === '"'
      const isLiteral: boolean = isDoubled || backslashes.length % 2 === 1
      text = '\\'.repeat(Math.floor(backslashes.length / 2)) + (isLiteral ? '"' : '')
      if (isDoubled) length++
      if (!isLiteral) isQuoted = !isQuoted
    }
    found.push(text === ' ' && !isQuoted ? '' : `${found.pop()}${text}`)
    rest = rest.slice(length)
  }
  return found
}

/** Returns the text that PowerShell puts into the command line of a batch file for a word. */
function throughPowerShell (word: string): string {
  if (word.startsWith("'")) {
    expect(word).toMatch(/^'(?:[^'‘’‚‛]|['‘’‚‛]{2})*'$/)
    return word.slice(1, -1).replaceAll(/['‘’‚‛](.)/g, '$1')
  }
  expect(word).toMatch(/^"(?:[^$`"“”„]|`[$`“”„])*"$|^(?![@-])[\w@+=:./\\-]+$/)
  const value = word.replaceAll(/`(.)|"/g, '$1')
  return value.includes(' ') ? `"${value}"` : value
}

const hostile = fc.string({ unit: fc.constantFrom(...'ab %!^&|<>()"\'$`\\@,;:-‘’“”'.split('')) })

it('keeps any name as one argument in cmd and in PowerShell', async () => {
  await fc.assert(
    fc.property(hostile, (text) => {
      const portable = portableWord(text)
      const lines = [shellWord(text, 'cmd'), throughPowerShell(shellWord(text, 'powershell'))]
      if (portable !== undefined) lines.push(portable, throughPowerShell(portable))
      for (const line of lines) expect(argumentsOf(`${line} next`)).toEqual([text, 'next'])
    }),
    { seed: 1, numRuns: 1000 }
  )
})

it('has a form for all shells only if none of them would interpret the text', () => {
  expect(['.env', 'my files', 'a,b'].map(portableWord)).toEqual(['.env', '"my files"', '"a,b"'])
  for (const text of ['', '$a', '`a`', 'a!', 'a\\b', '%a%', 'a&b', '"', '”', 'a\nb']) {
    expect(portableWord(text), text).toBeUndefined()
  }
})
