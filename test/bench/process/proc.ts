/** Reads process statistics from /proc. */
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const field = (pid: number, name: string): number | undefined => {
  try {
    const kilobytes = new RegExp(`${name}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]
    return kilobytes === undefined ? undefined : Number(kilobytes) * 1024 / 1e6
  } catch {
    return undefined
  } // Ignore the error, because the process does not exist while a server is restarting.
}

/** Returns a process's resident memory in MB, or undefined if the process or /proc does not exist. */
export const residentMemory = (pid: number): number | undefined => field(pid, 'VmRSS')
/** Returns a process's peak resident memory in MB. */
export const peakMemory = (pid: number): number | undefined => field(pid, 'VmHWM')
/** Returns a process's resident memory in MB without mapped files, which the kernel can drop at any time. */
export const privateMemory = (pid: number): number | undefined => field(pid, 'RssAnon')

/** Returns a process's parent, and the CPU seconds of itself and of its ended children. All are NaN if it has ended. */
function statOf (pid: number): { readonly parent: number, readonly own: number, readonly ofEnded: number } {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? []
    // Linux counts in 1/100 s.
    const seconds = (user: number): number => (Number(fields[user]) + Number(fields[user + 1])) / 100
    return { parent: Number(fields[1]), own: seconds(11), ofEnded: seconds(13) }
  } catch {
    return { parent: Number.NaN, own: Number.NaN, ofEnded: Number.NaN }
  }
}

/** Returns the CPU seconds used by all threads of a process, or NaN if it does not exist. */
export const cpuTime = (pid: number): number => statOf(pid).own

/** Returns the CPU seconds used by the children of this process that have ended. */
export const cpuTimeOfChildren = (): number => statOf(process.pid).ofEnded

/** Returns the CPU seconds used by a process and all its descendants, including those that have ended. */
export function cpuTimeOfTree (root: number): number {
  const all = readdirSync('/proc').map(Number).filter(Number.isInteger).map((pid) => ({ pid, ...statOf(pid) }))
  const sum = (processes: typeof all): number =>
    processes.reduce(
      (total, { pid, own, ofEnded }) => total + own + ofEnded + sum(all.filter(({ parent }) => parent === pid)),
      0
    )
  return sum([{ pid: root, ...statOf(root) }])
}

/** Returns the bytes that a process has read from sockets and files, including cached files but not mapped ones. */
export const bytesRead = (pid: number): number =>
  Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1])

/** Resolves when a process, or a counter of CPU seconds, has used at most 10 ms in 300 ms. */
export async function untilIdle (subject: number | (() => number), signal?: AbortSignal): Promise<void> {
  const used = typeof subject === 'number' ? () => cpuTime(subject) : subject
  for (let before = -1; used() - before > 0.015; await sleep(300, undefined, { signal })) before = used()
}

/**
 * Functions that return the PID of each process in a run, by process name. An entry is undefined if the PID is unknown.
 */
export type ProcessIds = Readonly<Record<string, (() => number) | undefined>>

/** Runs the function, and returns the CPU seconds that each process used meanwhile. */
export async function withCosts<T> (
  parties: ProcessIds,
  run: () => Promise<T>
): Promise<{ readonly result: T, readonly seconds: ReadonlyMap<string, number> }> {
  const used = (): Map<string, number> =>
    new Map(Object.entries(parties).flatMap(([name, pid]) => pid === undefined ? [] : [[name, cpuTime(pid())]]))
  const before = used()
  const result = await run()
  return {
    result,
    seconds: new Map([...used()].map(([name, after]) => [name, after - (before.get(name) ?? Number.NaN)]))
  }
}

/** Returns the CPU ms per operation of the named processes together. NaN if one of them is unknown. */
export const costOf = (seconds: ReadonlyMap<string, number>, count: number, ...names: readonly string[]): number =>
  names.reduce((sum, name) => sum + (seconds.get(name) ?? Number.NaN), 0) / count * 1000

/** Formats each process's CPU ms per operation, for example `server 0.50, client 0.06`. */
export const costText = (seconds: ReadonlyMap<string, number>, count: number): string =>
  [...seconds].map(([name, spent]) => `${name} ${(spent / count * 1000).toFixed(2)}`).join(', ')
