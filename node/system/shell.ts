/** Detects the user's shell, so that messages can suggest commands that work in it. */
import type { Shell } from '../../src/base/encoding/shell-words.ts'
import { shellWord } from '../../src/base/encoding/shell-words.ts'

/** Returns the shell that started a process with this environment. */
export function shellOf (platform: NodeJS.Platform, environment: NodeJS.ProcessEnv): Shell {
  const { SHELL = '', MSYSTEM, PATHEXT = '', PSModulePath = '', PROMPT } = environment
  if (platform !== 'win32') return SHELL.endsWith('/pwsh') ? 'pwsh' : 'posix'
  // Git Bash and MSYS2 set this variable.
  if (MSYSTEM !== undefined) return 'posix'
  // Every PowerShell adds .CPL to PATHEXT when it starts. PSModulePath is set in cmd too.
  if (!/(?:^|;)\.CPL(?:;|$)/i.test(PATHEXT)) return 'cmd'
  // The folders of version 5.1 are named WindowsPowerShell. cmd sets PROMPT, also when it runs a batch file.
  return /\\PowerShell\\Modules/i.test(PSModulePath) && PROMPT === undefined ? 'pwsh' : 'powershell'
}

export const userShell = shellOf(process.platform, process.env)

/** Quotes an argument for the user's shell, if necessary. */
export const quoted = (text: string): string => shellWord(text, userShell)
