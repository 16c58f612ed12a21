/** npm run fuzz: coverage-guided fuzzing of the project's decoders. See `--help`. */
import { fromHex } from 'multiformats/bytes'
import { once } from 'node:events'
import { parseArgs } from 'node:util'
import { Worker } from 'node:worker_threads'
import type { Decoder, Finding } from './decoder.ts'
import { faultOf, findingText } from './decoder.ts'
import { decoders } from './decoders.ts'
import { Shared } from './shared.ts'
import type { WorkerTask } from './worker.ts'

const usage = `npm run fuzz -- [decoder…] [--inputs N] [--seed S]
npm run fuzz -- <decoder> --bytes HEX

Feeds malformed input to the named decoders, or to all decoders. Each must return a value or throw a declared error within 0.2 s and
64 MiB, and a decoded value must survive an encode/decode round trip.
Inputs are mutated copies of valid data. Inputs that cover new branches are added to the corpus and mutated further.

  --inputs N    number of inputs per decoder (default 1000000)
  --seed S      random seed; the same seed gives the same inputs (default: a new seed, which is printed)
  --bytes HEX   run only this input, for example to reproduce a finding
  --help        show this help

Each finding is printed with the command that reproduces it. Ctrl-C stops and prints the progress. The exit code is 1 if there are findings.
Add new decoders to test/fuzz/decoders.ts. npm test runs a few hundred inputs against each of them.

Decoders: ${decoders.map(({ name }) => name).join(' ')}`

interface Options {
  readonly chosen: readonly Decoder[]
  readonly inputs: number
  readonly seed: number
  readonly bytes: Uint8Array | undefined
}

function whole (name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  // Also accept forms such as 10_000_000 and 1e7.
  const value = Number(text.replaceAll(/[_,]/g, ''))
  if (text === '' || !Number.isSafeInteger(value) || value < 0) {
    throw new Error(`--${name} ${text}: expected a non-negative integer`)
  }
  return value
}

function readOptions (args: readonly string[]): Options | undefined {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      inputs: { type: 'string' },
      seed: { type: 'string' },
      bytes: { type: 'string' },
      help: { type: 'boolean', short: 'h' }
    }
  })
  if (values.help === true) return undefined
  const unknown = positionals.find((name) => !decoders.some((decoder) => decoder.name === name))
  if (unknown !== undefined) throw new Error(`unknown decoder: ${unknown}`)
  if (values.bytes !== undefined && (positionals.length !== 1 || !/^(?:[\da-f]{2})*$/i.test(values.bytes))) {
    throw new Error('--bytes requires hexadecimal digits and exactly one decoder')
  }
  return {
    chosen: positionals.length === 0 ? decoders : decoders.filter(({ name }) => positionals.includes(name)),
    inputs: whole('inputs', values.inputs) ?? 1_000_000,
    seed: whole('seed', values.seed) ?? Math.floor(Math.random() * 2 ** 32),
    bytes: values.bytes === undefined ? undefined : fromHex(values.bytes)
  }
}

const print = (text: string): void => {
  process.stdout.write(`${text}\n`)
}
const count = (value: number): string => value.toLocaleString('en')

/** Overwrites the progress line. Does nothing if stderr is not a terminal. */
const showProgress = (text: string): void => {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001B[K${text.slice(0, process.stderr.columns - 1)}`)
}

/** Time after which an input counts as a hang, in ms. */
const timeout = 10_000
const checkInterval = 250
/** Memory limit for the whole process, in bytes. If it is exceeded, the current input is reported as a finding. */
const maxMemory = 2 ** 30

/**
 * Runs inputs in a worker thread, and terminates the thread if an input hangs. Returns false if the thread crashed or
 * was terminated because of an input.
 */
async function inThread (task: Omit<WorkerTask, 'buffer'>, shared: Shared, { onFinding, show, stopped }: {
  readonly onFinding: (finding: Finding) => void,
  readonly show: () => void,
  readonly stopped: AbortSignal
}): Promise<boolean> {
  const worker = new Worker(new URL('worker.ts', import.meta.url), {
    workerData: { ...task, buffer: shared.buffer } satisfies WorkerTask,
    // Set a high heap limit, because reaching it would crash the process before the fuzzer's own memory check could
    // report the input.
    resourceLimits: { maxOldGenerationSizeMb: 4096 }
  })
  worker.on('message', onFinding)
  const failed = (what: string): void => {
    onFinding({ decoder: task.decoder, bytes: shared.input, what })
  }
  let isHealthy = true
  let ending: NodeJS.Timeout | undefined
  let [last, since] = [0, performance.now()]
  const watchdog = setInterval(() => {
    if (shared.done !== last) [last, since] = [shared.done, performance.now()]
    show()
    const isSlow = shared.begun > last && performance.now() - since > timeout
    if (isHealthy && (isSlow || process.memoryUsage.rss() > maxMemory)) {
      isHealthy = false
      failed(isSlow ? `did not finish within ${timeout / 1000} s` : `used more than ${maxMemory / 2 ** 30} GiB`)
      ending = setTimeout(() => {
        print('Failed to terminate the worker thread. The remaining decoders were not run.')
        // Use SIGKILL, because any other way to exit would wait for the stuck thread.
        process.kill(process.pid, 'SIGKILL')
      }, 3000)
    }
    if (!isHealthy || stopped.aborted) {
      clearInterval(watchdog)
      void worker.terminate()
    }
  }, checkInterval)
  try {
    await once(worker, 'exit')
  } catch (error) {
    // If the thread failed before the first input, the fuzzer itself is broken, so rethrow instead of reporting a
    // finding.
    if (shared.begun === 0) throw error
    isHealthy = false
    failed(`crashed the worker thread: ${String(error)}`)
  } finally {
    clearInterval(watchdog)
    clearTimeout(ending)
  }
  return isHealthy
}

/**
 * Fuzzes one decoder and returns the number of findings. If an input crashes or hangs the worker thread, fuzzing
 * continues in a new thread.
 */
async function fuzz ({ name }: Decoder, { inputs, seed }: Options, stopped: AbortSignal): Promise<number> {
  let [before, findings, ran] = [0, 0, 0]
  const begun = performance.now()
  for (let attempt = 0; before < inputs && !stopped.aborted; attempt++) {
    const shared = new Shared()
    const isHealthy = await inThread(
      { decoder: name, inputs: inputs - before, skipped: before, seed: seed + attempt },
      shared,
      {
        stopped,
        onFinding: (finding) => {
          findings++
          showProgress('')
          print(findingText(finding))
        },
        show: () => {
          const done = before + shared.done
          const rate = Math.round(done / (performance.now() - begun) * 1000)
          showProgress(
            `${name}: ${count(done)} of ${count(inputs)}, ${
              count(rate)
            }/s, ${shared.ran} branches, ${shared.kept} in the corpus`
          )
        }
      }
    )
    before += shared.done + (isHealthy ? 0 : 1)
    ran = Math.max(ran, shared.ran)
  }
  showProgress('')
  const seconds = Math.round((performance.now() - begun) / 1000)
  print(`${name}: ${count(before)} inputs in ${count(seconds)} s, ${ran} branches, ${findings} findings`)
  return findings
}

async function main (): Promise<number> {
  let options: Options | undefined
  try {
    options = readOptions(process.argv.slice(2))
  } catch (error) {
    process.stderr.write(
      `${error instanceof Error ? error.message : String(error)}\nRun "npm run fuzz -- --help" for usage.\n`
    )
    return 2
  }
  if (options === undefined) {
    print(usage)
    return 0
  }
  const { chosen, seed, bytes } = options
  if (bytes !== undefined) {
    const [decoder] = chosen as readonly [Decoder]
    const what = await faultOf(decoder, bytes)
    print(
      what === undefined
        ? `${decoder.name}: no finding for this input`
        : findingText({ decoder: decoder.name, bytes, what })
    )
    return what === undefined ? 0 : 1
  }
  const stopping = new AbortController()
  process.once('SIGINT', () => {
    stopping.abort()
  })
  print(`--seed ${seed}`)
  let [finished, findings] = [0, 0]
  for (const decoder of chosen) {
    findings += await fuzz(decoder, options, stopping.signal)
    if (stopping.signal.aborted) break
    finished++
  }
  print(`${finished} of ${chosen.length} decoders finished, ${findings} findings`)
  return findings > 0 ? 1 : stopping.signal.aborted ? 130 : 0
}

process.exitCode = await main()
