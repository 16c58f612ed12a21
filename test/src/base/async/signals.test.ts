import { describe, expect, it } from 'vitest'
import {
  onAbort,
  pauseFor,
  raceSignal,
  startTimer,
  TimeoutError,
  withAnySignal,
  within
} from '../../../../src/base/async/signals.ts'
import { ManualClock, settle } from '../../../contract/values.ts'

/** Creates an abort controller whose signal counts its listeners. */
function counted (): { readonly controller: AbortController, readonly listeners: () => number } {
  const controller = new AbortController()
  const { signal } = controller
  const listening = new Set<unknown>()
  const [add, remove] = [signal.addEventListener.bind(signal), signal.removeEventListener.bind(signal)]
  signal.addEventListener = (type: string, listener: EventListener, options?: boolean | AddEventListenerOptions) => {
    listening.add(listener)
    add(type, listener, options)
  }
  signal.removeEventListener = (type: string, listener: EventListener) => {
    listening.delete(listener)
    remove(type, listener)
  }
  return { controller, listeners: () => listening.size }
}

const never = async (): Promise<never> => await new Promise<never>(() => {})

it('leaves no timers or listeners behind when a long-lived signal is used repeatedly', async () => {
  const { controller, listeners } = counted()
  const { signal } = controller
  const clock = new ManualClock()
  const during = new Set<number>()
  const work = async (): Promise<string> => {
    during.add(listeners())
    return 'done'
  }
  const fail = async (): Promise<never> => {
    throw new Error('failed')
  }
  for (let times = 0; times < 100; times++) {
    expect(await within(clock, 60_000, { signal }, work)).toBe('done')
    expect(await withAnySignal([signal, undefined, new AbortController().signal], work)).toBe('done')
    expect(await raceSignal(work(), signal)).toBe('done')
    await expect(within(clock, 60_000, { signal }, fail)).rejects.toThrow('failed')
    await expect(withAnySignal([signal], fail)).rejects.toThrow('failed')
    const late = expect(within(clock, 10, { signal }, never)).rejects.toThrow(TimeoutError)
    const pause = pauseFor(clock, 10, signal)
    await clock.advance(10)
    await Promise.all([late, pause])
    onAbort(signal, () => {})()
  }
  await settle()
  expect([...during]).toEqual([1, 0])
  expect([listeners(), clock.waiting]).toEqual([0, 0])
})

describe('within', () => {
  it('rejects and aborts its signal on timeout', async () => {
    const clock = new ManualClock()
    let signal: AbortSignal | undefined
    const ended = expect(within(clock, 1_000, {}, async (options) => {
      signal = options.signal
      return await never()
    })).rejects.toThrow('context deadline exceeded')
    await clock.advance(999)
    expect(signal?.aborted).toBe(false)
    await clock.advance(1)
    await ended
    expect(signal?.reason).toMatchObject({ name: 'TimeoutError' })
  })

  it('rejects when the outer signal aborts before or during the work', async () => {
    const clock = new ManualClock()
    const abort = new AbortController()
    const ended = expect(within(clock, 1_000, abort, never)).rejects.toThrow('enough')
    await settle()
    abort.abort(new Error('enough'))
    await ended
    await expect(within(clock, 1_000, abort, async ({ signal }) => {
      signal.throwIfAborted()
    })).rejects.toThrow('enough')
    expect(clock.waiting).toBe(0)
  })
})

it('withAnySignal aborts when any of its signals aborts', async () => {
  const { controller, listeners } = counted()
  const ended = withAnySignal(
    [new AbortController().signal, controller.signal],
    async (signal) => await raceSignal(never(), signal)
  )
  controller.abort(new Error('the peer stops'))
  await expect(ended).rejects.toThrow('the peer stops')
  expect(listeners()).toBe(0)
  await expect(withAnySignal([controller.signal], async (signal) => {
    signal.throwIfAborted()
  })).rejects.toThrow('the peer stops')
})

it('onAbort calls the listener once, and immediately if the signal is already aborted', () => {
  const abort = new AbortController()
  const reasons: unknown[] = []
  const listener = (reason: unknown): void => {
    reasons.push(reason)
  }
  onAbort(abort.signal, listener)
  onAbort(abort.signal, listener)()
  onAbort(undefined, listener)()
  expect(reasons).toEqual([])
  abort.abort('over')
  onAbort(abort.signal, listener)
  expect(reasons).toEqual(['over', 'over'])
})

it('a timer calls its callback after the delay unless it is cancelled', async () => {
  const clock = new ManualClock()
  const fired: string[] = []
  startTimer(clock, 10, () => fired.push('first'))
  const stop = startTimer(clock, 10, () => fired.push('second'))
  await clock.advance(9)
  stop()
  expect(fired).toEqual([])
  await clock.advance(1)
  expect(fired).toEqual(['first'])
  expect(clock.waiting).toBe(0)
})

it('pauseFor resolves early when the signal aborts', async () => {
  const clock = new ManualClock()
  const abort = new AbortController()
  const pause = pauseFor(clock, 10, abort.signal)
  abort.abort()
  await pause
  await pauseFor(clock, 10, abort.signal)
  expect(clock.waiting).toBe(0)
})
