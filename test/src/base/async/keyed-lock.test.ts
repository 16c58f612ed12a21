import { expect, it } from 'vitest'
import { KeyedLock } from '../../../../src/base/async/keyed-lock.ts'

it('runs the callers of one key in order, also after a failure, and lets other keys pass', async () => {
  const lock = new KeyedLock()
  const order: string[] = []
  const release = await lock.acquire('a')
  const failing = lock.run('a', async () => {
    order.push('first')
    throw new Error('failed')
  })
  const last = lock.run('a', async () => order.push('second'))
  await lock.run('b', async () => order.push('other key'))
  release()
  await expect(failing).rejects.toThrow('failed')
  await last
  expect(order).toEqual(['other key', 'first', 'second'])
})

it('stays locked when a waiting caller aborts, and skips that caller', async () => {
  const lock = new KeyedLock()
  const release = await lock.acquire('a')
  const aborted = lock.acquire('a', AbortSignal.abort(new Error('canceled')))
  let isReleased = false
  const next = lock.run('a', async () => isReleased)
  await expect(aborted).rejects.toThrow('canceled')
  await new Promise((resolve) => setTimeout(resolve))
  isReleased = true
  release()
  expect(await next).toBe(true)
})
