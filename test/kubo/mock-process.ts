/** Runs the mock kubo in a separate process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { call } from '../bench/load/load.ts'
import { end } from '../processes.ts'

export interface MockKuboProcess {
  readonly port: number
  readonly pid: () => number
  /** Returns the number of pins in the mock kubo. */
  readonly pins: () => Promise<number>
  readonly stop: () => Promise<void>
}

export async function startMockKuboProcess (): Promise<MockKuboProcess> {
  const child = spawn(process.execPath, [join(import.meta.dirname, 'mock-main.ts')], {
    stdio: ['ignore', 'pipe', 'inherit']
  })
  const [line] = await once(child.stdout, 'data') as [Buffer]
  const port = Number(line.toString().trim())
  const pins = async (): Promise<number> =>
    (JSON.parse((await call(`http://127.0.0.1:${port}`, 'POST', '/api/v0/stand-in/pins')).body) as { Pins: number })
      .Pins
  return {
    port,
    pid: () => child.pid ?? 0,
    pins,
    stop: async () => {
      await end(child)
    }
  }
}
