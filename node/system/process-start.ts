/** When a process began, where there is no `/proc`: asks a program of the system, so it is for rare questions. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const run = promisify(execFile)
const timeout = 10_000

/** `ps` of macOS, the BSDs and Linux; in English and UTC, to the second. */
async function fromPs (pid: number): Promise<string> {
  const { stdout } = await run('ps', ['-o', 'lstart=', '-p', String(pid)], {
    timeout,
    env: { PATH: process.env['PATH'], LC_ALL: 'C', TZ: 'UTC' }
  })
  return `${stdout.trim()} UTC`
}

/** Tells also of processes of other users, which Get-Process does not. */
async function fromPowerShell (pid: number): Promise<string> {
  const command =
    `(Get-CimInstance Win32_Process -Filter 'ProcessId=${pid}').CreationDate.ToUniversalTime().ToString('o')`
  const { stdout } = await run('powershell.exe', ['-NoProfile', '-NonInteractive', '-Command', command], {
    timeout,
    windowsHide: true
  })
  return stdout.trim()
}

/** Unix ms; undefined where the system does not tell. */
export async function processStart (pid: number): Promise<number | undefined> {
  try {
    const start = Date.parse(await (process.platform === 'win32' ? fromPowerShell(pid) : fromPs(pid)))
    return Number.isNaN(start) ? undefined : start
  } catch {
    return undefined
  }
}
