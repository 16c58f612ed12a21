/** Quotes the arguments of the commands that messages suggest. An argument may be a name that an attacker chose. */
import { printable } from './printable.ts'

/**
 * A shell, together with the way in which its arguments reach a program.
 *
 * - `posix`: sh, bash, zsh, fish and Git Bash.
 * - `cmd`: the Windows command prompt.
 * - `powershell`: Windows PowerShell 5.1, or any PowerShell that starts a batch file, such as `pinswarm.cmd`. It pastes
 *   the arguments into a command line without escaping them, and cmd may then parse that line.
 * - `pwsh`: PowerShell 7.3 or later, which passes the arguments unchanged if it starts no batch file.
 */
export type Shell = 'posix' | 'cmd' | 'powershell' | 'pwsh'

/** PowerShell gives a meaning to a comma, and to a leading `@` or `-`. zsh expands a leading `=`. */
const plainEverywhere = /^[\w+./][\w@+=:./-]*$/
const plainInPosix = /^(?!=)[\w@%+=:,./-]+$/
const plainOnWindows = /^[\w+./\\][\w@+=:./\\-]*$/

/** Matches text that cmd may expand as a variable, such as `%PATH%` or `%PATH:a=b`, even in double quotes. */
const cmdVariable = /%.*[%:]/
/** Matches the characters that are special in PowerShell's double quotes. */
const specialInPowerShell = /[$`"“”„]/g

/** Returns true if double quotes in PowerShell do not protect the text on its way through a batch file. */
const needsInnerQuotes = (text: string): boolean =>
  /^$|"|\\$/.test(text) || cmdVariable.test(text) || (/[&|<>^]/.test(text) && !text.includes(' '))

/** fish also reads `\\` and `\'` as escapes in single quotes, so such a backslash goes outside of them. */
const forPosix = (text: string): string => `'${text.replaceAll(/'|\\(?=['\\]|$)/g, "'\\$&'")}'`

/**
 * Quotes for cmd and for the C runtime, which splits the command line. The result has no carets, which a batch file
 * would need twice. A quote is doubled, because `\"` would end the quoting for cmd. A `%` goes between quoted parts,
 * which makes the quotes part of the name of a variable, and cmd leaves unknown variables as they are.
 */
const forCmd = (text: string): string =>
  (cmdVariable.test(text) ? text.split('%') : [text])
    .map((part) => `"${part.replaceAll(/(?<!\\)\\+(?="|$)/g, '$&$&').replaceAll('"', '""')}"`).join('%')

/** PowerShell also accepts typographic single quotes. */
const powerShellLiteral = (text: string): string => `'${text.replaceAll(/['‘’‚‛]/g, '$&$&')}'`

/**
 * Returns `text` as one argument for this shell, with quotes if necessary. Except in a POSIX shell, control characters
 * are replaced as by `printable`, because a line break would start another command.
 */
export function shellWord (text: string, shell: Shell): string {
  if (shell === 'posix') return plainInPosix.test(text) ? text : forPosix(text)
  if (plainOnWindows.test(text)) return text
  const line = printable(text)
  if (shell === 'cmd') return forCmd(line)
  if (shell === 'pwsh') return powerShellLiteral(line)
  // Both forms have double quotes, so they are also harmless in a cmd that was started from PowerShell.
  return needsInnerQuotes(line) ? powerShellLiteral(forCmd(line)) : `"${line.replaceAll(specialInPowerShell, '`$&')}"`
}

/** Returns `text` as one argument that means the same in every shell, or undefined if it has no such form. */
export function portableWord (text: string): string | undefined {
  if (plainEverywhere.test(text)) return text
  const isInert = text === printable(text) && !/[!\\]/.test(text) && text.search(specialInPowerShell) < 0
  return isInert && !needsInnerQuotes(text) ? `"${text}"` : undefined
}
