/**
 * Measures how long a new peer takes to sync from a server whose pinset has one CRDT delta per pin. It records when the
 * new peer has the first pin, when it has all pins, and when its kubo has pinned them.
 */
import { sleep } from '../../contract/waiting.ts'
import { newSecret } from '../../interop/programs.ts'
import { call, pinRun } from '../load/load.ts'
import type { Server, ServerKind } from '../servers/server.ts'
import { withServer } from '../servers/server.ts'
import type { OwnRow, RowContext } from './row.ts'

const names = {
  pinswarm: ['newcomerFirst', 'newcomer', 'newcomerPinned'],
  go: ['goNewcomerFirst', 'goNewcomer', 'goNewcomerPinned']
} as const

const listed = async (base: string): Promise<number> => (await call(base, 'GET', '/allocations?filter=all')).lines

/**
 * Returns a function that counts the new peer's pins. A pinswarm peer can report the count cheaply. Other servers must
 * list all pins, so they are polled rarely enough that polling takes at most a tenth of the time.
 */
function counter (base: string, isPinswarm: boolean): () => Promise<number> {
  let [has, next] = [0, 0]
  return async () => {
    const begin = performance.now()
    if (begin < next) return has
    has = isPinswarm
      ? (JSON.parse((await call(base, 'GET', '/sync')).body) as { pins: number }).pins
      : await listed(base)
    const now = performance.now()
    next = isPinswarm ? 0 : now + (now - begin) * 9
    return has
  }
}

/** Records the sync times, or the progress made if the time limit is reached first. */
async function watchNewcomer (
  { record: note, log: say, settings: { newcomerPins: pins, newcomerLimit } }: RowContext,
  { base, control }: Server,
  begin: number,
  isPinswarm: boolean
): Promise<void> {
  const [first, all, pinned] = names[isPinswarm ? 'pinswarm' : 'go']
  const count = counter(base, isPinswarm)
  const elapsed = (): number => (performance.now() - begin) / 1000
  let [kuboHas, has, reportedAt] = [0, 0, 0]
  let firstAt: number | undefined, allAt: number | undefined
  while ((allAt === undefined || kuboHas < pins) && elapsed() < newcomerLimit) {
    kuboHas = await control?.mock?.pins() ?? 0
    if (allAt === undefined) {
      has = await count()
      if (has >= pins) allAt = elapsed()
    }
    if (has > 0 || kuboHas > 0) firstAt ??= elapsed()
    if (elapsed() - reportedAt > 5) {
      reportedAt = elapsed()
      say(`${has} of ${pins} pins, ${kuboHas} pinned`)
    }
    await sleep(20)
  }
  const seconds = elapsed()
  if (allAt !== undefined && await listed(base) !== pins) {
    throw new Error(`${base} reports ${pins} pins, but its listing has a different number`)
  }
  note(first, firstAt ?? `none in ${newcomerLimit}`)
  note(all, allAt ?? `${has} in ${newcomerLimit}`)
  note(pinned, kuboHas >= pins ? seconds : `${kuboHas} in ${newcomerLimit}`)
}

async function join (stage: RowContext, source: Server, secret: string, newcomer: ServerKind): Promise<void> {
  const address = await source.control?.address() ?? ''
  // Include startup time, since an operator waits for that too.
  const begin = performance.now()
  await withServer(
    stage.open({ secret, role: `new peer syncing from ${stage.kind.name}`, join: address }, newcomer),
    async (server) => {
      await watchNewcomer(stage, server, begin, newcomer.isPinswarm)
    }
  )
}

/** Joins one new peer of each kind, one after another. */
export async function joinAll (stage: RowContext, source: Server, secret: string): Promise<void> {
  for (const each of stage.settings.newcomers) {
    stage.log(`new ${each.name} peer`)
    await join(stage, source, secret, each)
  }
}

export const newcomer: OwnRow = {
  name: 'newcomer',
  measureOwn: async (stage) => {
    const { kind, settings, clients, log: say } = stage
    if (!kind.controlled) return
    const secret = newSecret()
    await withServer(
      stage.open(
        kind.isPinswarm ? { secret, role: 'source', unbatched: settings.newcomerPins } : { secret, role: 'source' }
      ),
      async (source) => {
        const standIn = source.control?.mock
        // Wait until the source server's kubo holds all pins. The benchmark needs one CRDT delta per pin. A Go peer
        // writes its deltas that way, so it is filled through its API. A pinswarm peer would batch the pins, so they
        // were written directly to its store, and a recover request makes it pin them.
        if (kind.isPinswarm) await call(source.base, 'POST', '/pins/recover?local=true')
        else await pinRun(source.base, settings.newcomerPins, clients, { standIn, progress: say })
        while (standIn !== undefined && await standIn.pins() < settings.newcomerPins) await sleep(100)
        await joinAll(stage, source, secret)
      }
    )
  }
}
