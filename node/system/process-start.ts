/** Gets a process's start time on systems without `/proc`. Spawns a system program, so use it sparingly. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const run = promisify(execFile)
const timeout = 10_000

/** Queries `ps` on macOS, BSD and Linux. The result is in English and UTC, with one-second resolution. */
async function fromPs (pid: number): Promise<string> {
  const { stdout } = await run('ps', ['-o', 'lstart=', '-p', String(pid)], {
    timeout,
    env: { PATH: process.env['PATH'], LC_ALL: 'C', TZ: 'UTC' }
  })
  return `${stdout.trim()} UTC`
}

/** Queries CIM on Windows. Unlike Get-Process, this also covers other users' processes. */
async function fromPowerShell (pid: number): Promise<string> {
  const command =
    `(Get-CimInstance Win32_Process -Filter 'ProcessId=${pid}').CreationDate.ToUniversalTime().ToString('o')`
  const { stdout } = await run('powershell.exe', ['-NoProfile', '-NonInteractive', '-Command', command], {
    timeout,
    windowsHide: true
  })
  return stdout.trim()
}

/** Returns a process's start time in Unix ms, or undefined if it is unavailable. */
export async function processStart (pid: number): Promise<number | undefined> {
  try {
    const start = Date.parse(await (process.platform === 'win32' ? fromPowerShell(pid) : fromPs(pid)))
    return Number.isNaN(start) ? undefined : start
  } catch {
    return undefined
  }
}
