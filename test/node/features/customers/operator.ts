/** A server with customers, whose operator runs `pinswarm` in this process. The test controls its clocks. */
import { expect, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { attachCustomers } from '../../../../node/features/customers/feature.ts'
import { folderAt } from '../../../../node/folder/folder.ts'
import { addToken, tokensOf } from '../../../../node/folder/tokens.ts'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { type Grant, newToken } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import { type Clock, silentLogger, startAll, stopAll } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { Downloads } from '../../../../src/features/customers/downloads.ts'
import { ManualClock } from '../../../contract/values.ts'
import { EditingCluster } from '../../../src/features/editing/editing-cluster.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { serveApi } from '../../http/serve-api.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

export const [minute, hour] = [60_000, 3_600_000]

export async function startOperator () {
  const { peer } = (await EditingCluster.of({})).at(0)
  const { context } = peer instanceof ClusterPeer ? peer : expect.unreachable()
  const [store, folder, timers] = [new MemoryStore(), folderAt(await temporaryFolder()), new ManualClock(0)]
  let offset = Date.parse('2127-01-01T12:00Z')
  const clock: Clock = { now: () => timers.now() + offset, monotonic: timers.now, sleep: timers.sleep }
  const log = { ...silentLogger.forComponent('customers'), warn: vi.fn() }
  const downloads = new Downloads(store)
  const attach = () =>
    attachCustomers(
      { ...context, clock, log },
      { store, folder, downloads, editor: peer, names: undefined, outside: undefined }
    )
  const { routes = [], services: first = [] } = attach()
  let services = first
  await startAll(services)
  onTestFinished(async () => await stopAll(services))

  const tokens = tokenGate(tokensOf(folder, log))
  const login = loginWith({ root: 'password' })
  const api = createApi(peer, { routes: [...nameRoutes, ...routes], clock, tokens, login, onSent: downloads.count })
  const { host } = await serveApi(api)
  const { names } = new ClusterClient({
    transport: localTransport(api),
    credentials: { user: 'root', password: 'password' }
  })
  const run = async (...args: string[]) =>
    await runInProcess(runClient, ['--host', host, '--force-http', '--basic-auth', 'root:password', ...args])

  /** Lets time pass, and waits for the end of each check. The only timer is the delay before the next one. */
  async function wait (ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 5 * minute) {
      await timers.advance(5 * minute)
      await vi.waitFor(() => expect(timers.waiting).toBe(1), { interval: 1 })
    }
  }
  /** Sets the wall clock, which is also the effect of a sleep. */
  const setTime = (time: string): void => {
    offset = Date.parse(`${time}Z`) - timers.now()
  }
  return {
    context,
    store,
    downloads,
    log,
    names,
    run,
    wait,
    setTime,
    /** Wakes the server at noon of a date, for long enough to take a sample. */
    wakeOn: async (date: string) => {
      setTime(`${date}T12:00`)
      await wait(10 * minute)
    },
    restart: async () => {
      await stopAll(services)
      services = attach().services ?? []
      await startAll(services)
    },
    /** Replaces all versions of a name with one of this size. */
    keep: async (name: string, size: number) => {
      if (await names.get(name) !== undefined) await names.remove(name)
      await names.publish(name, new Uint8Array(size))
    },
    addToken: async (grant: Grant, lifetime?: number) =>
      await addToken(folder, (await newToken(grant, 0, lifetime && clock.now() + lifetime)).record),
    /** Returns the byte-days of each prefix in January, and the days of that month that have a sample. */
    january: async () => {
      const { stdout } = await run('--enc', 'json', 'customers', 'usage', '--month', '2127-01')
      const { text, recorded_days: dates } = JSON.parse(stdout) as { text: string, recorded_days: string[] }
      const rows = text.trim().split('\n').slice(1).map((row) => row.split(',').slice(1, 3).join(' '))
      return { rows, days: dates.map((date) => Number(date.slice(8))) }
    }
  }
}
