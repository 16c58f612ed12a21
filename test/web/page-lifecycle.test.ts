/** Tests the page lifecycle watcher with events in the order that browsers dispatch them. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { watchLifecycle } from '../../web/page-lifecycle.ts'

function setHidden (isHidden: boolean): void {
  Object.defineProperty(document, 'visibilityState', { configurable: true, get: () => isHidden ? 'hidden' : 'visible' })
  document.dispatchEvent(new Event('visibilitychange'))
}

it('calls the `woken` callback on visibilitychange, resume, pageshow and online, but not when the page is hidden', async () => {
  const woken = vi.fn<() => void>()
  const hidden = vi.fn<(isHidden: boolean) => void>()
  const life = watchLifecycle({ woken, hidden })
  onTestFinished(async () => {
    await life.stop()
    Reflect.deleteProperty(document, 'visibilityState')
  })
  await life.start()
  expect(hidden.mock.calls).toEqual([[false]])
  setHidden(true)
  await expect.poll(() => hidden.mock.lastCall).toEqual([true])
  expect(woken).not.toHaveBeenCalled()
  setHidden(false)
  expect(hidden).toHaveBeenLastCalledWith(false)
  expect(woken).toHaveBeenCalledTimes(1)
  globalThis.dispatchEvent(new Event('online'))
  globalThis.dispatchEvent(new Event('pageshow'))
  document.dispatchEvent(new Event('resume'))
  expect(woken).toHaveBeenCalledTimes(4)

  await life.stop()
  setHidden(true)
  globalThis.dispatchEvent(new Event('online'))
  expect(woken).toHaveBeenCalledTimes(4)
  expect(hidden).toHaveBeenCalledTimes(3)
})

it('distinguishes a closing page from a hidden page', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const hidden = vi.fn<(isHidden: boolean) => void>()
  const closing = vi.fn<() => void>()
  const life = watchLifecycle({ woken: () => {}, hidden, closing })
  onTestFinished(async () => {
    await life.stop()
    Reflect.deleteProperty(document, 'visibilityState')
    vi.useRealTimers()
  })
  await life.start()
  // The page enters the back/forward cache.
  globalThis.dispatchEvent(new PageTransitionEvent('pagehide', { persisted: true }))
  expect(closing).not.toHaveBeenCalled()
  // A closing page fires its events in this order, and none of its timers run afterwards.
  globalThis.dispatchEvent(new PageTransitionEvent('pagehide', { persisted: false }))
  setHidden(true)
  expect(closing).toHaveBeenCalledTimes(1)
  expect(hidden.mock.calls).toEqual([[false]])
  // A page that becomes visible again immediately is not reported as hidden.
  setHidden(false)
  vi.advanceTimersByTime(60_000)
  expect(hidden).not.toHaveBeenCalledWith(true)
  setHidden(true)
  vi.advanceTimersByTime(60_000)
  expect(hidden).toHaveBeenLastCalledWith(true)
})

it('detects that the page was stalled or the machine slept', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] })
  const woken = vi.fn<() => void>()
  const life = watchLifecycle({ woken, hidden: () => {} })
  onTestFinished(async () => {
    await life.stop()
    vi.useRealTimers()
  })
  await life.start()
  vi.advanceTimersByTime(60_000)
  expect(woken).not.toHaveBeenCalled()
  vi.setSystemTime(Date.now() + 120_000)
  vi.advanceTimersByTime(5_000)
  expect(woken).toHaveBeenCalledTimes(1)
})
