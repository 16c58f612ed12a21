import { setImmediate as turn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, it } from 'vitest'
import { Channel } from '../../../src/base/async/bounded-queue.ts'

setFlagsFromString('--expose-gc')
const gc = runInNewContext('gc') as () => void

it('releases an item that was read, although the channel never becomes empty', async () => {
  const channel = new Channel<object>(100)
  for (let index = 0; index < 10; index++) void channel.add({ index })
  const first = new WeakRef(channel.takeReady() ?? channel)
  await turn()
  gc()
  expect(first.deref()).toBeUndefined()
  expect(channel.takeReady()).toEqual({ index: 1 })
})
