import { describe, expect, it } from 'vitest'
import { alarm, onAbort, pauseFor, raceSignal, TimeoutError, withAnySignal, within } from '../../src/async/signals.ts'
import { ManualClock, settle } from '../contract/values.ts'

/** A signal that tells how many listen to it. */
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

it('leaves nothing on a signal that lives on, nor on the clock, however often it is used', async () => {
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

describe('work within a time', () => {
  it('is left when the time is over, and its signal fires', async () => {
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

  it('is left when the outer signal fires, before it began or while it goes on', async () => {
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

it('hears of any of several signals', async () => {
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

it('tells once that a signal fired, at once where it has', () => {
  const abort = new AbortController()
  const heard: unknown[] = []
  const hear = (reason: unknown): void => {
    heard.push(reason)
  }
  onAbort(abort.signal, hear)
  onAbort(abort.signal, hear)()
  onAbort(undefined, hear)()
  expect(heard).toEqual([])
  abort.abort('over')
  onAbort(abort.signal, hear)
  expect(heard).toEqual(['over', 'over'])
})

it('rings once the time is over, unless it was stopped', async () => {
  const clock = new ManualClock()
  const rung: string[] = []
  alarm(clock, 10, () => rung.push('first'))
  const stop = alarm(clock, 10, () => rung.push('second'))
  await clock.advance(9)
  stop()
  expect(rung).toEqual([])
  await clock.advance(1)
  expect(rung).toEqual(['first'])
  expect(clock.waiting).toBe(0)
})

it('pauses until the time is over or the signal fires', async () => {
  const clock = new ManualClock()
  const abort = new AbortController()
  const pause = pauseFor(clock, 10, abort.signal)
  abort.abort()
  await pause
  await pauseFor(clock, 10, abort.signal)
  expect(clock.waiting).toBe(0)
})
