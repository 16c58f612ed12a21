/** Runs the lightweight members in a child process, so that their CPU time can be measured. */
import { fork } from 'node:child_process'
import { join } from 'node:path'
import { end } from '../processes.ts'
import type { Crowd } from './members/crowd.ts'
import type { CrowdRequest, CrowdResponse } from './members/main.ts'
import type { CrowdOptions } from './members/options.ts'

type Result<M extends keyof Crowd> = Awaited<ReturnType<Crowd[M]>>

export interface CrowdProcess {
  readonly pid: number
  readonly call: <M extends keyof Crowd>(
    method: M,
    ...args: Parameters<Crowd[M]>
  ) => Promise<Result<M>>
  readonly stop: () => Promise<void>
}

export function forkCrowd (options: CrowdOptions): CrowdProcess {
  const child = fork(join(import.meta.dirname, 'members/main.ts'), [JSON.stringify(options)], {
    execArgv: ['--max-old-space-size=8192', '--max-semi-space-size=64'],
    serialization: 'advanced'
  })
  const pending = new Map<number, (response: CrowdResponse) => void>()
  const exited = 'the process of the members has exited'
  let lastId = 0
  child.on('message', (response: CrowdResponse) => pending.get(response.id)?.(response))
  child.on('exit', () => pending.forEach((settle, id) => settle({ id, error: exited })))
  return {
    pid: child.pid ?? 0,
    call: async <M extends keyof Crowd>(method: M, ...args: Parameters<Crowd[M]>): Promise<Result<M>> => {
      if (!child.connected) throw new Error(exited)
      const id = ++lastId
      const { result, error } = await new Promise<CrowdResponse>((resolve) => {
        pending.set(id, resolve)
        child.send({ id, method, args } satisfies CrowdRequest)
      })
      pending.delete(id)
      if (error !== undefined) throw new Error(error)
      return result as Result<M>
    },
    stop: async () => await end(child, 'SIGKILL')
  }
}
