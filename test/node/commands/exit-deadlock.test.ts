import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'

/**
 * A script that reproduces a deadlock on exit. It queues 80 large functions for V8's Sparkplug compiler while the heap
 * is at its limit, and then exits. Without the workaround in `checkNode()`, the script usually hangs on Node.js 24.
 */
const script = `
  import { setFlagsFromString } from 'node:v8'
  import { checkNode } from '${import.meta.resolve('../../../node/bin/node-version.ts')}'
  checkNode()
  const create = (_, n) => new Function('x', 'x += ' + n + ';' + 'x = x.a ?? x + 1;'.repeat(2000))
  const [last, ...others] = Array.from({ length: 80 }, create)
  setFlagsFromString('--baseline-batch-compilation-threshold=100000000')
  for (const run of others) for (let call = 0; call < 13; call++) run(call)
  last(0), gc(), gc()
  setFlagsFromString('--baseline-batch-compilation-threshold=1')
  for (let call = 0; call < 12; call++) last(call)
  process.exit(7)
`
const flags = ['--expose-gc', '--no-incremental-marking', '--heap-growing-percent=1', '--input-type=module']

it('a program exits while V8 is still compiling', { repeats: 3 }, () => {
  const { status } = spawnSync(process.execPath, [...flags, '-e', script], { timeout: 20_000, killSignal: 'SIGKILL' })
  expect(status).toBe(7)
})
