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

Gives broken bytes to our decoders, one after the other (all of them, where none is named). Each has to answer with a value or with the
error that it names, in less than 0.2 s and with less than 64 MiB; and what it decodes has to be the same once it was encoded again.
Inputs are changed copies of valid bytes. Those that made new branches of our code run are kept, and changed further.

  --inputs N    inputs for each decoder (default 1000000)
  --seed S      begin with this number; the same one gives the same inputs (default: a new one, which is printed)
  --bytes HEX   only these bytes, for example those of a finding
  --help        this text

A finding is printed with the command that repeats it. Ctrl-C stops, and says how far it came. Exit code 1: something was found.
A new decoder belongs into test/fuzz/decoders.ts; npm test gives some hundred inputs to each that is there.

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
    throw new Error(`--${name} ${text}: not a whole number`)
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
  if (unknown !== undefined) throw new Error(`there is no decoder ${unknown}`)
  if (values.bytes !== undefined && (positionals.length !== 1 || !/^(?:[\da-f]{2})*$/i.test(values.bytes))) {
    throw new Error('--bytes takes hexadecimal digits, for one decoder')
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
async function inThread (task: Omit<WorkerTask, 'buffer'>, shared: Shared, { tell, show, stopped }: {
  readonly tell: (finding: Finding) => void,
  readonly show: () => void,
  readonly stopped: AbortSignal
}): Promise<boolean> {
  const worker = new Worker(new URL('worker.ts', import.meta.url), {
    workerData: { ...task, buffer: shared.buffer } satisfies WorkerTask,
    // Keep the heap limit high: reaching it would crash the process before the memory check runs.
    resourceLimits: { maxOldGenerationSizeMb: 4096 }
  })
  worker.on('message', tell)
  const failed = (what: string): void => {
    tell({ decoder: task.decoder, bytes: shared.input, what })
  }
  let isWhole = true
  let ending: NodeJS.Timeout | undefined
  let [last, since] = [0, performance.now()]
  const watchdog = setInterval(() => {
    if (shared.done !== last) [last, since] = [shared.done, performance.now()]
    show()
    const isSlow = shared.begun > last && performance.now() - since > timeout
    if (isWhole && (isSlow || process.memoryUsage.rss() > maxMemory)) {
      isWhole = false
      failed(isSlow ? `it does not end within ${timeout / 1000} s` : `it takes more than ${maxMemory / 2 ** 30} GiB`)
      ending = setTimeout(() => {
        print('This thread cannot be ended: the decoders behind it did not run.')
        // Use SIGKILL, because any other way to exit would wait for the stuck thread.
        process.kill(process.pid, 'SIGKILL')
      }, 3000)
    }
    if (!isWhole || stopped.aborted) {
      clearInterval(watchdog)
      void worker.terminate()
    }
  }, checkInterval)
  try {
    await once(worker, 'exit')
  } catch (error) {
    // A failure before the first input is not the decoder's fault.
    if (shared.begun === 0) throw error
    isWhole = false
    failed(`it ends the thread: ${String(error)}`)
  } finally {
    clearInterval(watchdog)
    clearTimeout(ending)
  }
  return isWhole
}

/**
 * Fuzzes one decoder and returns the number of findings. If an input crashes or hangs the worker thread, fuzzing
 * continues in a new thread.
 */
async function fuzz ({ name }: Decoder, { inputs, seed }: Options, stopped: AbortSignal): Promise<number> {
  let [before, findings, ran] = [0, 0, 0]
  const begun = performance.now()
  for (let turn = 0; before < inputs && !stopped.aborted; turn++) {
    const shared = new Shared()
    const isWhole = await inThread(
      { decoder: name, inputs: inputs - before, skipped: before, seed: seed + turn },
      shared,
      {
        stopped,
        tell: (finding) => {
          findings++
          showProgress('')
          print(findingText(finding))
        },
        show: () => {
          const done = before + shared.done
          const rate = Math.round(done / (performance.now() - begun) * 1000)
          showProgress(
            `${name}: ${count(done)} of ${count(inputs)}, ${count(rate)}/s, ${shared.ran} branches, ${shared.kept} kept`
          )
        }
      }
    )
    before += shared.done + (isWhole ? 0 : 1)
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
      `${error instanceof Error ? error.message : String(error)}\nnpm run fuzz -- --help says more\n`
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
        ? `${decoder.name}: nothing is wrong with these bytes`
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
