/** Measures and reports how long each test file takes. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export interface FileTime {
  readonly file: string
  /** The elapsed time in seconds. */
  readonly wall: number
  /** The CPU time in seconds, including that of child processes. Undefined where it is not measured. */
  readonly cpu: number | undefined
}

declare module 'vitest' {
  interface TaskMeta {
    cpu?: number | undefined
  }
}

/** The unit of the times in `/proc/PID/stat`. It is the same on all architectures that Node.js supports. */
const ticksPerSecond = 100

/** Returns a process's parent, and its CPU time with that of the children that it has waited for. */
function statOf (pid: number): { readonly pid: number, readonly parent: number, readonly ticks: number } | undefined {
  try {
    // The fields are counted from the end of the program's name, which can contain spaces.
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/^.*\) /s, '').split(' ').map(Number)
    return { pid, parent: fields[1] ?? 0, ticks: fields.slice(11, 15).reduce((sum, ticks) => sum + ticks) }
  } catch {
    // The process has exited.
    return undefined
  }
}

function ticksOfProcessTree (): number {
  const all = readdirSync('/proc').map(Number).filter(Number.isInteger).flatMap((pid) => statOf(pid) ?? [])
  const tree = all.filter(({ pid }) => pid === process.pid)
  for (const { pid } of tree) tree.push(...all.filter(({ parent }) => parent === pid))
  return tree.reduce((sum, { ticks }) => sum + ticks, 0)
}

/**
 * Returns a function that gives the seconds of CPU time that this process and its descendants have used since this
 * call. That function returns undefined on systems other than Linux.
 */
export function startCpuTimer (): () => number | undefined {
  if (!existsSync('/proc/self/stat')) return () => undefined
  const start = ticksOfProcessTree()
  return () => (ticksOfProcessTree() - start) / ticksPerSecond
}

const reportFile = 'test-results/test-times.txt'
const shownFiles = 15
/** The minimum duration of a file that is printed, in seconds. */
const shownFrom = 10

/** Saves the times of all files in the repository at `root`, and prints the longest ones. */
export function reportTimes (root: string, times: readonly FileTime[], print: (text: string) => void): void {
  if (times.length === 0) return
  const longest = ({ wall, cpu = 0 }: FileTime): number => Math.max(wall, cpu)
  const table = (rows: readonly FileTime[]): string =>
    [['wall s', 'CPU s', 'file'], ...rows.map(({ wall, cpu, file }) => [wall.toFixed(1), cpu?.toFixed(1), file])]
      .map(([wall = '', cpu = '-', file]) => `${wall.padStart(7)}${cpu.padStart(8)}  ${file}\n`).join('')
  // A file that ran several times is listed with its longest run.
  const byFile = Map.groupBy(times.toSorted((a, b) => longest(b) - longest(a)), ({ file }) => file)
  const sorted = [...byFile.values()].flatMap((runs) => runs.slice(0, 1))
  mkdirSync(dirname(join(root, reportFile)), { recursive: true })
  writeFileSync(join(root, reportFile), table(sorted))
  const shown = sorted.slice(0, shownFiles).filter((time) => longest(time) >= shownFrom)
  if (shown.length > 0) print(`The longest test files (${reportFile} has all):\n${table(shown).trimEnd()}`)
}
