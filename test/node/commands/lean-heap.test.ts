import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'

const module = JSON.stringify(join(import.meta.dirname, '../../../node/bin/lean-heap.ts'))
const script = `
  const { leanHeap } = await import(${module})
  leanHeap(30)
  console.log(JSON.stringify([process.pid, process.execArgv.filter((flag) => /^--(?:max-semi-space|heap-growing|external-memory)/.test(flag)), process.env.MALLOC_ARENA_MAX ?? null]))
`
const buffers = ['--external-memory-accounted-in-global-limit']
const begin = (env: NodeJS.ProcessEnv): unknown => {
  const { pid, stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    env: { PATH: process.env['PATH'], ...env },
    encoding: 'utf8'
  })
  const [own, ...rest] = JSON.parse(stdout) as unknown[]
  return [own === pid, ...rest]
}

describe.skipIf(process.execve === undefined || process.platform === 'win32')(
  'leanHeap',
  () => {
    it('restarts the program with V8 and malloc memory limits, keeping the same process ID', () => {
      expect(begin({})).toEqual([true, ['--max-semi-space-size=16', '--heap-growing-percent=30', ...buffers], '2'])
    })

    it('keeps limits that the user has set', () => {
      expect(begin({ MALLOC_ARENA_MAX: '8' })).toEqual([true, [
        '--max-semi-space-size=16',
        '--heap-growing-percent=30',
        ...buffers
      ], '8'])
      expect(begin({ NODE_OPTIONS: '--max-semi-space-size=32' })).toEqual([true, [], null])
    })
  }
)
