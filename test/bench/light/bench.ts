/** `npm run bench -- --light`: prints what a tab and an idle server cost. See docs/reference/performance.md. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { dirname, join } from 'node:path'
import { needBrowser } from '../../browser.ts'
import { inNamespace } from '../../namespace.ts'
import { has } from '../../prerequisites.ts'
import { buildRelease } from '../../releases.ts'
import { count } from '../servers/options.ts'
import { storedPinset } from './pinsets.ts'
import type { LightSettings } from './rows.ts'

/** The options of the command line. */
export interface LightFlags {
  readonly only: string
  readonly pins?: string | undefined
  readonly batch: string
  readonly servers?: string | undefined
  readonly settle: string
  readonly seconds: string
  readonly prepare: boolean
  readonly 'no-go': boolean
  readonly 'no-release': boolean
}

const rowNames = ['tab', 'visit', 'server']

/** Validates the options, and builds what is not cached. That may need the network, unlike the measurements. */
async function prepare (flags: LightFlags): Promise<LightSettings> {
  const rows = flags.only === '' ? rowNames : flags.only.split(',')
  if (!rows.every((name) => rowNames.includes(name))) throw new Error(`--only takes ${rowNames.join(', ')}`)
  const sizeOf = (row: string, size: string): number | undefined =>
    rows.includes(row) ? count('servers', flags.servers ?? size) : undefined
  const servers = { tab: sizeOf('tab', '19'), server: sizeOf('server', '12') }
  const [settle, seconds] = [count('settle', flags.settle), count('seconds', flags.seconds)]
  const sizes = rows.includes('visit') ? (flags.pins ?? '20000').split(',').map((text) => count('pins', text)) : []
  const visits = []
  for (const pins of sizes) visits.push({ pins, pinset: await storedPinset(pins, count('batch', flags.batch)) })
  return {
    release: flags['no-release'] ? undefined : { title: '0.6.0', dist: dirname(await buildRelease('0.6.0')) },
    hasGo: !flags['no-go'] && has('go'),
    chromium: rows.some((name) => name !== 'server') ? needBrowser({ prefersShell: true }) : '',
    servers,
    visits,
    settle,
    seconds
  }
}

/** Runs the benchmark. Returns false if a measurement has failed. */
export async function benchLight (flags: LightFlags): Promise<boolean> {
  if (!has('network')) throw new Error('--light needs root on Linux, iproute2 and nftables')
  const settings = await prepare(flags)
  if (flags.prepare) return true
  const main = [process.execPath, '--disable-warning=ExperimentalWarning', join(import.meta.dirname, 'main.ts')]
  const [program, ...args] = inNamespace([...main, JSON.stringify(settings)])
  const child = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit'] })
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal))
  const [code] = await once(child, 'exit') as [number | null]
  return code === 0
}
