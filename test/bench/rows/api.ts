/**
 * Measures a separately started peer under load from many concurrent clients. The clients first add pins, then read
 * single pins and statuses, and finally read full listings.
 */
import { onConnections } from '../load/connection.ts'
import { call, pinRun, quantile } from '../load/load.ts'
import type { FigureName } from '../report/figures.ts'
import { withServer } from '../servers/server.ts'
import type { OwnRow } from './row.ts'

const clients = 64
/** How long the clients keep requesting single pins or statuses, in ms. */
const span = 3000
/** Maximum pinset size, kept small because all clients read the full listing at once. */
const maxPins = 5000
/** Number of times that each client reads a listing. */
const readings = 3

interface Rate {
  readonly perSecond: number
  readonly p99: number
}

const rateOf = (times: readonly number[], begin: number): Rate => ({
  perSecond: times.length / (performance.now() - begin) * 1000,
  p99: quantile(times, 0.99)
})

/** Makes all clients request these paths in turn for `span` ms. */
async function singles (base: string, paths: readonly string[]): Promise<Rate> {
  const times: number[] = []
  let next = 0
  const begin = performance.now()
  await onConnections(base, clients, async (connection) => {
    while (performance.now() - begin < span) {
      const path = paths[next++ % paths.length] ?? ''
      const { status, total } = await connection.request('GET', path)
      if (status !== 200) throw new Error(`GET ${path} on ${base} returned ${status}`)
      times.push(total)
    }
  })
  return rateOf(times, begin)
}

/** Makes each client read the full listing `readings` times. */
async function listings (base: string, path: string, pins: number): Promise<Rate> {
  const times: number[] = []
  const begin = performance.now()
  await Promise.all(Array.from({ length: clients }, async () => {
    for (let reading = 0; reading < readings; reading++) {
      const { status, lines, total } = await call(base, 'GET', path)
      if (status !== 200 || lines < pins) {
        throw new Error(`GET ${path} on ${base} returned ${status}, ${lines} lines for ${pins} pins`)
      }
      times.push(total)
    }
  }))
  return rateOf(times, begin)
}

export const api: OwnRow = {
  name: 'api',
  measureOwn: async ({ kind, record: note, log: say, open, pins: wanted }) => {
    const pins = Math.min(wanted, maxPins)
    const noteRate = (rate: FigureName, p99: FigureName, measured: Rate): void => {
      note(rate, measured.perSecond)
      note(p99, measured.p99)
    }
    await withServer(open(kind.controlled ? { role: 'api' } : {}), async ({ base, control }) => {
      const run = await pinRun(base, pins, clients, { standIn: control?.mock, progress: say })
      noteRate('apiPin', 'apiPinP99', { perSecond: run.acceptedPerSecond, p99: run.p99 })
      const { body } = await call(base, 'GET', '/allocations?filter=all')
      const cids = Array.from(body.matchAll(/"cid":"(\w+)"/g), ([, cid]) => cid ?? '')
      if (cids.length === 0) throw new Error(`${base} lists no CIDs`)
      noteRate('apiGet', 'apiGetP99', await singles(base, cids.map((cid) => `/allocations/${cid}`)))
      noteRate('apiStatus', 'apiStatusP99', await singles(base, cids.map((cid) => `/pins/${cid}`)))
      noteRate('apiList', 'apiListP99', await listings(base, '/allocations?filter=all', pins))
      noteRate('apiLocal', 'apiLocalP99', await listings(base, '/pins?local=true', pins))
    })
  }
}
