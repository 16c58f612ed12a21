/** The process that hosts the members. Its argument is the `CrowdOptions` as JSON, and it serves its parent's calls. */
import { errorText } from '../../../src/base/component.ts'
import { Crowd } from './crowd.ts'
import type { CrowdOptions } from './options.ts'

export interface CrowdRequest {
  readonly id: number
  readonly method: keyof Crowd
  readonly args: readonly unknown[]
}

export interface CrowdResponse {
  readonly id: number
  readonly result?: unknown
  readonly error?: string
}

const crowd = new Crowd(JSON.parse(process.argv[2] ?? '') as CrowdOptions)

async function respond ({ id, method, args }: CrowdRequest): Promise<CrowdResponse> {
  try {
    return { id, result: await Reflect.apply(crowd[method], crowd, args) as unknown }
  } catch (error) {
    return { id, error: errorText(error) }
  }
}

process.on('message', (request: CrowdRequest) => void respond(request).then((response) => process.send?.(response)))
process.on('disconnect', () => process.exit())
// A signal may reach the whole process group, but the parent decides when this process ends.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {})
