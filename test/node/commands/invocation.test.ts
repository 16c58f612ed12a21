/** Tests that suggested commands fit the user's shell. */
import * as fc from 'fast-check'
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { installedName } from '../../../node/commands/invocation.ts'
import { shellOf } from '../../../node/system/shell.ts'
import { portableWord, shellWord } from '../../../src/base/encoding/shell-words.ts'

const inCmd = { PATHEXT: '.EXE;.CMD', PROMPT: '$P$G', PSModulePath: 'C:\\Program Files\\WindowsPowerShell\\Modules' }
const inVersion5 = { ...inCmd, PATHEXT: '.EXE;.CMD;.CPL', PROMPT: undefined }
const inVersion7 = { ...inVersion5, PSModulePath: `C:\\Program Files\\PowerShell\\Modules;${inCmd.PSModulePath}` }

it.each(
  [
    ['bash on Linux', 'linux', { SHELL: '/bin/bash' }, 'posix'],
    ['PowerShell on macOS', 'darwin', { SHELL: '/usr/local/bin/pwsh' }, 'pwsh'],
    ['cmd', 'win32', inCmd, 'cmd'],
    ['Git Bash', 'win32', { ...inVersion5, MSYSTEM: 'MINGW64' }, 'posix'],
    ['PowerShell 5.1', 'win32', inVersion5, 'powershell'],
    ['PowerShell 7', 'win32', inVersion7, 'pwsh'],
    ['PowerShell 7 through a batch file', 'win32', { ...inVersion7, PROMPT: '$P$G' }, 'powershell']
  ] as const
)('detects %s', (_, platform, environment, shell) => {
  expect(shellOf(platform, environment)).toBe(shell)
})

it('finds pinswarm.cmd on the Path of Windows, and suggests that name in PowerShell', () => {
  const exists = (path: string): boolean => /^C:\\(?:my npm|app\\node_modules\\\.bin)\\pinswarm\.cmd$/.test(path)
  const name = (path: string, shell: 'cmd' | 'powershell' | 'posix'): string =>
    installedName(path, 'C:\\my app', { platform: 'win32', shell, exists })
  expect(name('C:\\Windows;C:\\my npm', 'cmd')).toBe('pinswarm')
  expect(name('C:\\Windows;"C:\\my npm"', 'powershell')).toBe('pinswarm.cmd')
  expect(name('C:\\app\\node_modules\\.bin', 'cmd')).toBe('node "C:\\my app\\dist\\bin\\pinswarm.js"')
  expect(name('', 'posix')).toBe("node 'C:\\my app\\dist\\bin\\pinswarm.js'")
})

it('sh reads any quoted name as one argument', async () => {
  const unit = fc.constantFrom(...'ab \n%!&|<>(){}"\'$`\\@,;=~*#'.split(''))
  const names = await fc.sample(fc.string({ unit }), { seed: 1, numRuns: 500 })
  const words = names.flatMap((name) => [shellWord(name, 'posix'), portableWord(name) ?? shellWord(name, 'posix')])
  const printed = execFileSync('sh', ['-c', `printf '%s\\0' ${words.join(' ')}`], { encoding: 'utf8' })
  expect(printed.split('\0').slice(0, -1)).toEqual(names.flatMap((name) => [name, name]))
})
