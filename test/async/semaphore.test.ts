import { expect, it } from 'vitest'
import { Semaphore } from '../../src/async/semaphore.ts'
import { settle } from '../contract/values.ts'

it('grants permits in request order and skips aborted waiters', async () => {
  const semaphore = new Semaphore(2)
  const granted: string[] = []
  const ask = (name: string, signal?: AbortSignal): void => {
    void semaphore.acquire(signal).then((isGranted) => granted.push(isGranted ? name : `no ${name}`))
  }
  const leaving = new AbortController()
  ask('first')
  ask('second')
  ask('third', leaving.signal)
  ask('fourth')
  await settle()
  expect(granted).toEqual(['first', 'second'])
  expect(semaphore.waiting).toBe(2)
  leaving.abort()
  semaphore.release()
  await settle()
  expect(granted).toEqual(['first', 'second', 'no third', 'fourth'])
  ask('fifth', leaving.signal)
  semaphore.release()
  expect(semaphore.isIdle).toBe(false)
  semaphore.release()
  await settle()
  expect(granted.at(-1)).toBe('no fifth')
  expect(semaphore.isIdle).toBe(true)
})
