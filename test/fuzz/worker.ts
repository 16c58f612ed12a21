/** The worker thread that fuzzes one decoder. It keeps the inputs that increase coverage and mutates them further. */
import { getHeapStatistics } from 'node:v8'
import { parentPort, workerData } from 'node:worker_threads'
import { countBranches, coverage, isNew, resetHits } from './coverage.ts'
import type { Decoder, Finding } from './decoder.ts'
import { extremeInputs } from './extremes.ts'
import { longInputs } from './long.ts'
import { Mutator, randomOf } from './mutate.ts'
import { maxInput, maxLongInput, Shared } from './shared.ts'

export interface WorkerTask {
  readonly decoder: string
  readonly inputs: number
  /** Number of inputs that earlier threads have already run. */
  readonly skipped: number
  readonly seed: number
  readonly buffer: SharedArrayBuffer
}

/** Limits per input: time in ms and memory in bytes. */
const maxTime = 200
const maxMemory = 64 * 2 ** 20
/**
 * Number of times to rerun an input that was slow or used too much memory, because the first measurement may be wrong
 * on a busy machine.
 */
const tries = 3
/** Maximum number of distinct faults to report. Thousands of inputs often trigger the same fault. */
const maxReported = 20

countBranches()
const [{ decoders }, { faultOf }] = await Promise.all([import('./decoders.ts'), import('./decoder.ts')])

const memory = (): number => {
  const { used_heap_size: heap, external_memory: external } = getHeapStatistics()
  return heap + external
}

/**
 * Reruns a slow input, and returns a fault description if its CPU time is too high. CPU time is used because wall time
 * may include waiting for other threads.
 */
async function slowness (decoder: Decoder, bytes: Uint8Array): Promise<string | undefined> {
  let least = Infinity
  for (let left = tries; left > 0; left--) {
    const begun = process.threadCpuUsage()
    await faultOf(decoder, bytes)
    const { user, system } = process.threadCpuUsage(begun)
    least = Math.min(least, (user + system) / 1000)
  }
  return least > maxTime ? `took ${Math.round(least)} ms` : undefined
}

/**
 * Reruns an input during which the heap grew too much, and returns a fault description if that happens again. The rerun
 * is needed because the heap size can jump for unrelated reasons.
 */
async function memoryFault (decoder: Decoder, bytes: Uint8Array): Promise<string | undefined> {
  for (let left = tries; left > 0; left--) {
    const before = memory()
    await faultOf(decoder, bytes)
    const taken = memory() - before
    if (taken > maxMemory) return `used ${Math.round(taken / 2 ** 20)} MiB of memory`
  }
  return undefined
}

async function run ({ decoder: name, inputs, skipped, seed, buffer }: WorkerTask): Promise<void> {
  const decoder = decoders.find((each) => each.name === name)
  if (decoder === undefined) throw new Error(`unknown decoder: ${name}`)
  const [shared, random] = [new Shared(buffer), randomOf(seed)]
  const mutator = new Mutator(random, maxInput)
  const kept: Uint8Array[] = [new Uint8Array(), ...await decoder.seeds()].map((bytes) => bytes.slice(0, maxInput))
  const one = (from = 0): Uint8Array => kept[from + random(kept.length - from)] as Uint8Array
  const given = [...kept, ...extremeInputs(kept), ...longInputs(kept.slice(1, 2), maxLongInput - maxInput - 128)].slice(
    skipped
  ).toReversed()
  const reported = new Set<string>()
  const { stackTraceLimit } = Error
  resetHits()
  // Disable stack traces. Most inputs throw, and capturing the traces would dominate the run time.
  Error.stackTraceLimit = 0
  let [time, held] = [performance.now(), memory()]
  for (let left = inputs; left > 0; left--) {
    // Half of the mutations start from the most recent corpus entries.
    const bytes = given.pop() ?? mutator.changed(one(random(2) * Math.floor(kept.length * 0.8)), one())
    shared.begin(bytes)
    const outcome = faultOf(decoder, bytes)
    let what = outcome instanceof Promise ? await outcome : outcome
    shared.end()
    if (isNew() && bytes.length <= maxInput) {
      kept.push(bytes)
      shared.found(kept.length, coverage()[0])
    }
    const [now, holds] = [performance.now(), memory()]
    if (holds - held > maxMemory) what ??= await memoryFault(decoder, bytes)
    if (now - time > maxTime) what ??= await slowness(decoder, bytes)
    ;[time, held] = [performance.now(), holds]
    if (what === undefined || reported.size === maxReported) continue
    // Strip numbers and quoted strings, which vary between instances of the same fault.
    const kind = what.replaceAll(/"(?:[^"\\]|\\.)*"|[\da-f]{8,}|\d+/g, '').slice(0, 120)
    if (reported.has(kind)) continue
    reported.add(kind)
    Error.stackTraceLimit = stackTraceLimit
    parentPort?.postMessage({ decoder: name, bytes, what: await faultOf(decoder, bytes) ?? what } satisfies Finding)
    Error.stackTraceLimit = 0
  }
}

await run(workerData as WorkerTask)
