/**
 * Runs the benchmarks against the servers in rounds. Servers run one at a time, start fresh in each round, and run in
 * reverse order in every other round.
 */
import { newSecret } from '../interop/programs.ts'
import type { FigureName } from './figures.ts'
import { MemoryLog } from './memory.ts'
import type { ServerBenchOptions } from './options.ts'
import { nameProfile } from './profile.ts'
import { accept } from './rows/accept.ts'
import { add } from './rows/add.ts'
import { api } from './rows/api.ts'
import { list } from './rows/list.ts'
import { memory } from './rows/memory.ts'
import { joinAll, newcomer } from './rows/newcomer.ts'
import { one } from './rows/one.ts'
import { restart } from './rows/restart.ts'
import type { OwnRow, RowContext, ServerRow } from './rows/row.ts'
import { small } from './rows/small.ts'
import type { Server, ServerKind } from './server.ts'
import { withServer } from './server.ts'

/**
 * Results by server and measurement, with one value per round. A round that timed out has a progress description
 * instead of a number.
 */
export type Results = ReadonlyMap<string, ReadonlyMap<FigureName, ReadonlyArray<number | string>>>

export interface ServerBench {
  readonly results: Results
  readonly memory: MemoryLog
}

const sharedRows: readonly ServerRow[] = [list, one, memory, restart]
const standaloneRows: readonly OwnRow[] = [newcomer, add, small, api]

/** Opens a server, and records the memory use of the server and its mock kubo until it is closed. */
async function watched (log: MemoryLog, opening: Promise<Server>): Promise<Server> {
  const server = await opening
  const { pid, control } = server
  const ends = [
    ...pid === undefined ? [] : [log.watch(server.label, pid)],
    ...control?.mock === undefined ? [] : [log.watch(`mock kubo of ${server.label}`, control.mock.pid)]
  ]
  return {
    ...server,
    close: async () => {
      for (const end of ends) end()
      await server.close()
    }
  }
}

async function round (
  options: ServerBenchOptions,
  kind: ServerKind,
  number: number,
  log: MemoryLog,
  note: (figure: FigureName, value: number | string) => void
): Promise<void> {
  const { rows, pins, clients, settings } = options
  let doing = ''
  const say = (text: string): void => {
    process.stderr.write(`${new Date().toISOString().slice(11, 19)} round ${number}, ${kind.name}, ${doing}: ${text}\n`)
  }
  const stage: RowContext = {
    kind,
    pins,
    clients,
    settings,
    log: say,
    open: async (opening, other = kind) => await watched(log, other.open(opening)),
    record: (figure, value) => {
      note(figure, value)
      say(`${figure} ${typeof value === 'number' ? value.toFixed(1) : value}`)
    }
  }
  const phase = (name: string): void => {
    doing = name
    log.phase(name)
  }

  log.begin(`${kind.name}, round ${number}`)
  phase('start')
  if (rows.has('accept') || sharedRows.some(({ name }) => rows.has(name))) {
    const profile = kind.isPinswarm ? settings.profile : undefined
    const secret = newSecret()
    await withServer(stage.open({ profile, secret }), async (server) => {
      /** Restarts the server to finish the current profile and start the next. */
      const profiled = async (name: string): Promise<void> => {
        if (profile === undefined) return
        await server.control?.stop()
        await nameProfile(profile, name)
        await server.control?.start()
      }
      phase('accept')
      const sample = await accept(stage, server)
      await profiled('accept')
      for (const row of sharedRows) {
        if (!rows.has(row.name)) continue
        phase(row.name)
        await row.measure(stage, server, sample)
        await profiled(row.name)
      }
      if (settings.joinRound && rows.has('newcomer')) {
        phase('newcomer')
        await joinAll(stage, server, secret)
      }
    })
  }
  for (const row of standaloneRows) {
    if (!rows.has(row.name) || settings.joinRound && row === newcomer) continue
    phase(row.name)
    await row.measureOwn(stage)
  }
}

/**
 * Runs all rounds. If anything fails, no results are returned, because a failure would be easy to overlook in a partly
 * filled table.
 */
export async function benchServers (options: ServerBenchOptions): Promise<ServerBench> {
  const memory = new MemoryLog()
  const results = new Map(options.kinds.map((kind) => [kind.name, new Map<FigureName, Array<number | string>>()]))
  try {
    for (let number = 1; number <= options.rounds; number++) {
      for (const kind of number % 2 === 1 ? options.kinds : options.kinds.toReversed()) {
        const figures = results.get(kind.name)
        await round(options, kind, number, memory, (figure, value) => {
          figures?.set(figure, [...figures.get(figure) ?? [], value])
        })
      }
    }
  } finally {
    memory.stop()
  }
  return { results, memory }
}
