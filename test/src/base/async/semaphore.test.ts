import { expect, it } from 'vitest'
import { Semaphore } from '../../../../src/base/async/semaphore.ts'
import { settle } from '../../../contract/values.ts'

it('grants permits in request order and skips aborted waiters', async () => {
  const semaphore = new Semaphore(2)
  const granted: string[] = []
  const acquire = (name: string, signal?: AbortSignal): void => {
    void semaphore.acquire(signal).then((isGranted) => granted.push(isGranted ? name : `no ${name}`))
  }
  const controller = new AbortController()
  acquire('first')
  acquire('second')
  acquire('third', controller.signal)
  acquire('fourth')
  await settle()
  expect(granted).toEqual(['first', 'second'])
  expect(semaphore.waiting).toBe(2)
  controller.abort()
  semaphore.release()
  await settle()
  expect(granted).toEqual(['first', 'second', 'no third', 'fourth'])
  acquire('fifth', controller.signal)
  semaphore.release()
  expect(semaphore.isIdle).toBe(false)
  semaphore.release()
  await settle()
  expect(granted.at(-1)).toBe('no fifth')
  expect(semaphore.isIdle).toBe(true)
})
