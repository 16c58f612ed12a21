/** Tests the page's shared event stream: its states and the events that subscribers receive. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { ApiEvent } from '../../../../src/api/events.ts'
import type { AbortOptions } from '../../../../src/base/component.ts'
import type { LiveOptions, LiveSource } from '../../../../web/dashboard/session/event-stream.ts'
import { LiveStream } from '../../../../web/dashboard/session/event-stream.ts'

/** A mock event stream. The test can push events into it and make it fail. */
class Feed {
  #push: (event: ApiEvent) => void = () => {}
  #fail: (error: Error) => void = () => {}
  opened = 0
  push (event: ApiEvent): void {
    this.#push(event)
  }
  fail (text: string): void {
    this.#fail(new Error(text))
  }
  readonly events = (options: AbortOptions): AsyncIterable<ApiEvent> => {
    this.opened++
    const stream = new ReadableStream<ApiEvent>({
      start: (controller) => {
        this.#push = (event) => {
          controller.enqueue(event)
        }
        this.#fail = (error) => {
          controller.error(error)
        }
        options.signal?.addEventListener('abort', () => {
          controller.error(options.signal?.reason)
        })
      }
    })
    return stream as unknown as AsyncIterable<ApiEvent>
  }
}

interface Setup {
  readonly live: LiveStream
  readonly feed: Feed
  readonly waits: number[]
  readonly until: (state: LiveStream['state']) => Promise<void>
}

function start (source: Partial<LiveSource> = {}, options: Omit<LiveOptions, 'clock'> = {}): Setup {
  const feed = new Feed()
  const waits: number[] = []
  const live = new LiveStream(
    { events: feed.events, probe: async () => await Promise.resolve(), ...source },
    {
      ...options,
      clock: {
        now: () => 0,
        sleep: async (ms) => {
          waits.push(ms)
          await Promise.resolve()
        }
      }
    }
  )
  const running = live.run()
  onTestFinished(async () => {
    live.stop()
    await running
  })
  const until = async (state: LiveStream['state']): Promise<void> => {
    if (live.state === state) return
    await new Promise<void>((resolve) => {
      const forget = live.onState(() => {
        if (live.state === state) {
          forget()
          resolve()
        }
      })
    })
  }
  return { live, feed, waits, until }
}

describe('LiveStream', () => {
  it('enters the live state once the peer responds, and delivers only the subscribed event types', async () => {
    const { live, feed, until } = start()
    expect(live.state).toBe('connecting')
    const received: ApiEvent[] = []
    const { promise, resolve } = Promise.withResolvers<undefined>()
    live.subscribe(['pin:removed'], (event) => {
      received.push(event)
      if (event.data === 'last') resolve(undefined)
    })
    await until('live')
    feed.push({ type: 'pin:removed', data: 'bafyone' })
    feed.push({ type: 'peer:connected', data: 'somebody' })
    feed.push({ type: 'pin:removed', data: 'last' })
    await promise
    expect(received.map(({ data }) => data)).toEqual(['bafyone', 'last'])
  })

  it('reports the reason when the stream breaks, then reconnects and emits events:dropped', async () => {
    const { live, feed, until } = start()
    await until('live')
    const dropped = new Promise<void>((resolve) => {
      live.subscribe(['events:dropped'], () => {
        resolve()
      })
    })
    const offline = until('offline').then(() => live.failure)
    feed.fail('the cable was cut')
    expect(await offline).toBe('the cable was cut')
    await dropped
    expect(live.state).toBe('live')
    expect(live.failure).toBeUndefined()
    expect(feed.opened).toBe(2)
  })

  it('backs off exponentially while the peer does not respond', async () => {
    let probes = 0
    const { live, waits, until } = start(
      {
        probe: async () => {
          if (++probes < 9) throw new Error('refused')
          await Promise.resolve()
        }
      },
      { retryAfter: 500 }
    )
    await until('live')
    expect(waits).toEqual([500, 1000, 2000, 4000, 8000, 15_000, 15_000, 15_000])
    expect(live.failure).toBeUndefined()
  })

  it('checks the peer again when retry() is called or when the previous check times out', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    onTestFinished(() => {
      vi.useRealTimers()
    })
    let probes = 0
    const probe = async ({ signal }: AbortOptions): Promise<void> => {
      if (++probes < 3) {
        await new Promise((_, reject) => {
          signal?.addEventListener('abort', () => {
            reject(signal.reason as Error)
          })
        })
      }
    }
    const { live, until } = start({ probe })
    const offline = until('offline')
    live.retry()
    await offline
    await vi.waitFor(() => {
      expect(probes).toBe(2)
    })
    vi.advanceTimersByTime(15_000)
    await until('live')
    expect(probes).toBe(3)
  })

  it('reports that no other machine is reachable at startup and keeps waiting for one', async () => {
    const member = Promise.withResolvers<undefined>()
    const { live, until } = start({ probe: async () => await member.promise, recheckAfter: 20 })
    await until('offline')
    expect(live.failure).toBe('no other machine is reachable')
    member.resolve(undefined)
    await until('live')
    expect(live.failure).toBeUndefined()
  })

  it('stays in the connecting state until the first attempt of the peer has ended', async () => {
    const member = Promise.withResolvers<undefined>()
    const states: string[] = []
    const { live, until } = start({
      probe: async () => await member.promise,
      recheckAfter: 1,
      isConnecting: () => states.push(live.state) < 3
    })
    await until('offline')
    expect(states).toEqual(['connecting', 'connecting', 'connecting'])
    member.resolve(undefined)
    await until('live')
  })

  it('rechecks the connection when a peer disconnects, and goes offline if no peer is left', async () => {
    let members = 1
    const probe = async ({ signal }: AbortOptions): Promise<void> => {
      if (members > 0) return
      await new Promise((_, reject) => {
        signal?.addEventListener('abort', () => {
          reject(signal.reason as Error)
        })
      })
    }
    const { live, feed, waits, until } = start({ probe, recheckAfter: 20 })
    await until('live')
    members = 0
    feed.push({ type: 'peer:disconnected', data: 'the last one' })
    await until('offline')
    expect(live.failure).toBe('no other machine is reachable')
    await vi.waitFor(() => expect(feed.opened).toBe(2))
    expect(waits.filter((ms) => ms > 20)).toEqual([])
  })
})
