/**
 * Tests leader election among tabs that may freeze, with real locks and channels and a mock peer that returns its name.
 */
import { expect, it, onTestFinished } from 'vitest'
import type { ClientRequest } from '../../../src/api/client/requests/transport.ts'
import { ApiResponse } from '../../../src/api/http/response.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { SleepingTabError } from '../../../web/errors.ts'
import type { ChannelLike } from '../../../web/tabs/channel.ts'
import { tabChannel } from '../../../web/tabs/channel.ts'
import { Election } from '../../../web/tabs/election.ts'
import { hold } from '../../../web/tabs/locks.ts'
import type { Running } from '../../../web/tabs/session.ts'
import { TabSession } from '../../../web/tabs/session.ts'

interface Tab {
  readonly session: TabSession<Running>
  readonly roles: string[]
  readonly failures: unknown[]
  /** Freezes or resumes the tab. Incoming messages are queued while it is frozen. */
  readonly setFrozen: (frozen: boolean) => void
  readonly stopped: () => number
}

/** Opens a tab on this store whose mock peer responds with `name`. */
function openTab (store: string, name: string): Tab {
  let isFrozen = false
  const missed: Array<() => void> = []
  const [roles, failures]: [string[], unknown[]] = [[], []]
  let stops = 0
  const open = (channelName: string): ChannelLike => {
    const real = new BroadcastChannel(channelName)
    const channel: ChannelLike = {
      onmessage: null,
      postMessage: (message: unknown) => {
        real.postMessage(message)
      },
      close: () => {
        real.close()
      }
    }
    real.onmessage = (event) => {
      const deliver = (): void => {
        channel.onmessage?.call(real, event)
      }
      if (isFrozen) missed.push(deliver)
      else deliver()
    }
    return channel
  }
  const session = new TabSession<Running>({
    channel: tabChannel(`${store}-tabs`, open),
    cluster: 'one',
    election: new Election({ turn: `${store}-turn`, older: `${store}-peer` }),
    takeOverLock: `${store}-take-over`,
    log: silentLogger.forComponent('tab'),
    onRole: (role) => {
      roles.push(role)
    },
    onFailed: (error) => {
      failures.push(error)
    },
    run: async () => ({
      api: { fetch: async () => new ApiResponse({ status: 200, body: name }), close: () => {} },
      stop: async () => {
        stops++
      }
    })
  })
  onTestFinished(async () => {
    await session.stop()
  })
  return {
    session,
    roles,
    failures,
    stopped: () => stops,
    setFrozen: (frozen) => {
      isFrozen = frozen
      if (!frozen) { for (const deliver of missed.splice(0)) deliver() }
    }
  }
}

const newStore = (): string => `test-session-${crypto.randomUUID()}`
const call = (): ClientRequest => ({
  method: 'GET',
  url: 'http://tab.invalid/id',
  headers: {},
  signal: new AbortController().signal
})
async function responseOf ({ session }: Tab): Promise<string> {
  const parts: Uint8Array<ArrayBuffer>[] = []
  for await (const part of (await session.transport(call())).body) parts.push(new Uint8Array(part))
  return await new Blob(parts).text()
}

it('hands the peer over to another tab when the leader stops', async () => {
  const store = newStore()
  const [one, two] = [openTab(store, 'one'), openTab(store, 'two')]
  await one.session.start()
  await two.session.start()
  expect([await responseOf(one), await responseOf(two)]).toEqual(['one', 'one'])
  await one.session.stop()
  expect(await responseOf(two)).toBe('two')
  expect([one.roles, two.roles, one.stopped(), two.stopped()]).toEqual([['leader'], ['follower', 'leader'], 1, 0])
})

it('takes over from a frozen leader, which becomes a follower when it resumes', async () => {
  const store = newStore()
  const [one, two, three] = [openTab(store, 'one'), openTab(store, 'two'), openTab(store, 'three')]
  await one.session.start()
  one.setFrozen(true)
  await Promise.all([two.session.start(), three.session.start()])
  const responses = await Promise.all([responseOf(two), responseOf(three)])
  // Exactly one of the two waiting tabs becomes the leader.
  expect(new Set(responses).size).toBe(1)
  expect(['two', 'three']).toContain(responses[0])
  one.setFrozen(false)
  await expect.poll(() => one.roles).toEqual(['leader', 'follower'])
  expect(await responseOf(one)).toBe(responses[0])
  expect(await Promise.all([responseOf(two), responseOf(three)])).toEqual(responses)
  expect([one.stopped(), two.stopped(), three.stopped(), one.failures, two.failures, three.failures]).toEqual([
    1,
    0,
    0,
    [],
    [],
    []
  ])
})

it('throws SleepingTabError if a frozen version 0.1.0 page holds the lock', async () => {
  const store = newStore()
  const older = await hold(`${store}-peer`)
  const tab = openTab(store, 'new')
  await tab.session.start()
  await expect(responseOf(tab)).rejects.toThrow(SleepingTabError)
  await older?.release()
  expect(await responseOf(tab)).toBe('new')
})

it('prevents a version 0.1.0 page from taking the lock while this tab runs the peer', async () => {
  const store = newStore()
  const tab = openTab(store, 'new')
  await tab.session.start()
  expect(await hold(`${store}-peer`, { ifAvailable: true })).toBeUndefined()
  await tab.session.stop()
  const older = await hold(`${store}-peer`, { ifAvailable: true })
  expect(older).toBeDefined()
  await older?.release()
})
