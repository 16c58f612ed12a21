import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'

/**
 * A script that reproduces a deadlock on exit. It queues 1000 large functions for V8's Sparkplug compiler while the heap
 * is at its limit, and then exits. Without the workaround, the script usually hangs on Node.js 26.15.1.
 */
const script = `
  import { setFlagsFromString } from 'node:v8'
  import { prepareProcess } from '${import.meta.resolve('../../../node/bin/prepare-process.ts')}'
  prepareProcess()
  const create = (_, n) => new Function('x', 'x += ' + n + ';' + 'x = x.a ?? x + 1;'.repeat(2000))
  const [last, ...others] = Array.from({ length: 1000 }, create)
  setFlagsFromString('--baseline-batch-compilation-threshold=100000000')
  for (const run of others) for (let call = 0; call < 13; call++) run(call)
  last(0), gc(), gc()
  setFlagsFromString('--baseline-batch-compilation-threshold=1')
  for (let call = 0; call < 12; call++) last(call)
  process.exit(7)
`
const flags = ['--expose-gc', '--no-incremental-marking', '--heap-growing-percent=1', '--input-type=module']

it('a program exits while V8 is still compiling', { repeats: 1, timeout: 90_000 }, () => {
  const { status } = spawnSync(process.execPath, [...flags, '-e', script], { timeout: 80_000, killSignal: 'SIGKILL' })
  expect(status).toBe(7)
})
