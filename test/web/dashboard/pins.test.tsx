/** Tests the pin list and the pin detail view against an in-memory cluster. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import type { ComponentChild } from 'preact'
import { render } from 'preact'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Pin } from '../../../src/pin/pin.ts'
import type { PinList } from '../../../web/dashboard/pin-list/pin-list.ts'
import { endPinList, pinListOf } from '../../../web/dashboard/pin-list/pin-list.ts'
import { allPins } from '../../../web/dashboard/pin-list/pin-order.ts'
import { PinView } from '../../../web/dashboard/views/pin.tsx'
import { PinsView } from '../../../web/dashboard/views/pins.tsx'
import '../../../web/dashboard/styles/index.css'
import { TestSession } from './session.ts'

const cidOf = async (text: string): Promise<CID> =>
  CID.createV1(raw.code, await sha256.digest(new TextEncoder().encode(text)))

async function sessionWith (count: number): Promise<{ readonly session: TestSession, readonly pins: readonly Pin[] }> {
  const session = new TestSession()
  const pins: Pin[] = []
  for (let at = 0; at < count; at++) {
    pins.push(await session.cluster.pin(await cidOf(`pin ${at}`), { name: `pin ${at}` }))
  }
  onTestFinished(() => {
    endPinList(session)
  })
  return { session, pins }
}

async function loaded (session: TestSession): Promise<PinList> {
  const list = pinListOf(session)
  await expect.poll(() => list.load.kind).toBe('loaded')
  return list
}

function draw (node: ComponentChild): HTMLElement {
  const root = document.body.appendChild(document.createElement('div'))
  root.style.height = '400px'
  render(node, root)
  onTestFinished(() => {
    render(null, root)
    root.remove()
  })
  return root
}

const frame = async (): Promise<void> => {
  await new Promise((resolve) => {
    requestAnimationFrame(resolve)
  })
}

it('keeps additions and removals that happen while the pinset is reloading', async () => {
  const { session, pins: [first, second] } = await sessionWith(2)
  if (first === undefined || second === undefined) throw new Error('two pins were expected')
  const list = await loaded(session)
  const before = list.table
  const { promise, resolve } = Promise.withResolvers<undefined>()
  session.held = { path: '/allocations', until: promise }
  session.emit({ type: 'events:dropped', data: 0 })
  const cid = await cidOf('late')
  session.emit({ type: 'pin:added', data: { ...first, cid, name: 'late' } })
  session.emit({ type: 'pin:removed', data: second.cid.toString() })
  resolve(undefined)
  await expect.poll(() => list.table === before).toBe(false)
  expect([first.cid, second.cid, cid].map((each) => list.table.row(each.toString()) !== undefined)).toEqual([
    true,
    false,
    true
  ])
})

it('loads the pin list without waiting for an unresponsive peer', async () => {
  const { session } = await sessionWith(1)
  session.held = { path: '/peers', until: new Promise(() => {}) }
  expect((await loaded(session)).table.size).toBe(1)
})

it('refetches the visible statuses after the pinset is reloaded', async () => {
  const { session, pins } = await sessionWith(1)
  const cid = pins[0]?.cid.toString() ?? ''
  const list = await loaded(session)
  const knowledge = (): string => list.table.knowledge(list.table.row(cid) ?? -1)
  list.feed.setVisible([cid])
  await expect.poll(knowledge).toBe('queried')
  const before = list.table
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => list.table === before).toBe(false)
  await expect.poll(knowledge).toBe('queried')
})

it('repeats a failed status query of a visible pin without an event', async () => {
  const { session, pins } = await sessionWith(1)
  const cid = pins[0]?.cid.toString() ?? ''
  const list = await loaded(session)
  session.cluster.statusOfPins = 'cluster_error'
  session.cluster.onStatus = () => {
    session.cluster.statusOfPins = 'pinned'
  }
  list.feed.setVisible([cid])
  await expect.poll(() => list.table.tally(list.table.row(cid) ?? -1).durable, { timeout: 20_000 }).toBe(2)
})

it('repeats pending status and peer list requests after the event stream is interrupted', async () => {
  const { session, pins } = await sessionWith(1)
  const cid = pins[0]?.cid.toString() ?? ''
  const list = await loaded(session)
  for (const path of ['/pins?', '/peers']) {
    session.held = { path, until: new Promise(() => {}) }
    const before = session.holding
    list.feed.setVisible([cid])
    if (path === '/peers') list.members.refresh()
    await expect.poll(() => session.holding).toBeGreaterThan(before)
  }
  session.held = undefined
  const onChange = vi.fn<() => void>()
  list.members.onChange(onChange)
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => onChange.mock.calls.length).toBeGreaterThan(0)
  await expect.poll(() => list.table.knowledge(list.table.row(cid) ?? -1)).toBe('queried')
})

it('finishes sorting while new pins keep arriving', async () => {
  const { session, pins: [pin] } = await sessionWith(1)
  if (pin === undefined) throw new Error('a pin was expected')
  const list = await loaded(session)
  await expect.poll(() => list.rows.length).toBe(1)
  for (let at = 0; at < 200_000; at++) {
    list.table.put({
      cid: `bafy${at}`,
      name: `pin ${at * 7919 % 200_000}`,
      created: at,
      type: 0,
      wanted: 1,
      isMine: false
    })
  }
  const timer = setInterval(() => {
    session.emit({ type: 'pin:added', data: pin })
  }, 5)
  onTestFinished(() => {
    clearInterval(timer)
  })
  await expect.poll(() => list.rows.length, { timeout: 20_000 }).toBe(200_001)
})

it('treats a truncated listing as a failed load', async () => {
  const { session } = await sessionWith(3)
  session.cluster.breakAfter = 2
  const list = pinListOf(session)
  await expect.poll(() => list.load.kind).toBe('failed')
  session.cluster.breakAfter = Infinity
  list.reload()
  await expect.poll(() => list.load.kind).toBe('loaded')
  expect(list.table.size).toBe(3)
})

it('supports arrow keys after a header click, and selects the clicked row after scrolling', async () => {
  const { session } = await sessionWith(200)
  const list = await loaded(session)
  // Waits for the rows, because they are sorted shortly after the load completes.
  await expect.poll(() => list.rows.length).toBe(200)
  const root = draw(<PinsView session={session} />)
  await expect.poll(() => root.querySelectorAll('.pin-rows .pin-row').length).toBeGreaterThan(5)
  const grid = root.querySelector<HTMLElement>('[role=grid]')
  if (grid === null) throw new Error('no grid')
  root.querySelector<HTMLElement>('.pin-head .c-status')?.click()
  grid.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowDown' }))
  expect(grid.getAttribute('aria-activedescendant')).toBe('pin-1')

  await expect.poll(() => root.querySelector('#pin-1')).not.toBeNull()
  grid.scrollTop = 2000
  await frame()
  await frame()
  const { left, top } = grid.getBoundingClientRect()
  const row = document.elementFromPoint(left + 100, top + 120)?.closest('.pin-row')
  const name = row?.querySelector('a')?.textContent
  row?.querySelector<HTMLElement>('.tick')?.click()
  expect(list.table.selectedCids().map((cid) => list.table.names[list.table.row(cid) ?? -1])).toEqual([name])
})

it('reloads the pin details if the connection was lost before the response arrived', async () => {
  const { session, pins: [pin] } = await sessionWith(1)
  session.held = { path: '/allocations/', until: new Promise(() => {}) }
  const root = draw(<PinView session={session} cid={pin?.cid.toString() ?? ''} />)
  await expect.poll(() => session.holding).toBe(1)
  session.held = undefined
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => root.querySelector('h1')?.textContent).toBe('pin 0')
})

it('updates the pin details if the pin was removed or re-added while the event stream was down', async () => {
  const { session, pins: [pin] } = await sessionWith(1)
  if (pin === undefined) throw new Error('a pin was expected')
  const root = draw(<PinView session={session} cid={pin.cid.toString()} />)
  await expect.poll(() => root.querySelector('h1')?.textContent).toBe('pin 0')
  await session.cluster.unpin(pin.cid)
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => root.textContent).toContain('No longer pinned')
  await session.cluster.pin(pin.cid, { name: 'pin 0' })
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => root.textContent).toContain('Status by peer')
})

it('refetches failed statuses after Recover is clicked', async () => {
  const { session, pins: [pin] } = await sessionWith(1)
  const cid = pin?.cid.toString() ?? ''
  session.cluster.statusOfPins = 'pin_error'
  const list = await loaded(session)
  list.feed.setVisible([cid])
  const failed = (): number => list.table.tally(list.table.row(cid) ?? -1).failed
  await expect.poll(failed).toBe(2)
  const root = draw(<PinView session={session} cid={cid} />)
  await expect.poll(() => root.textContent).toContain('pin error')
  session.cluster.statusOfPins = 'pinned'
  const button = [...root.querySelectorAll('button')].find(({ textContent }) => textContent === 'Recover')
  button?.click()
  await expect.poll(() => root.textContent).not.toContain('pin error')
  await expect.poll(failed).toBe(0)
})

it('the status filter finds changes made on other peers since the pinset was loaded', async () => {
  const { session, pins: [pin] } = await sessionWith(2)
  const list = await loaded(session)
  list.feed.setVisible([pin?.cid.toString() ?? ''])
  await expect.poll(() => list.table.knowledge(0)).toBe('queried')
  for (const [now, status] of [['pin_error', 'failed'], ['pinned', 'settled']] as const) {
    session.cluster.statusOfPins = now
    list.show({ ...allPins, status: 'busy' })
    await expect.poll(() => list.rows.length).toBe(0)
    list.show({ ...allPins, status })
    await expect.poll(() => list.rows.length).toBe(2)
  }
})

it('retries a failed pinset reload after the event stream is interrupted', async () => {
  const { session } = await sessionWith(1)
  const list = await loaded(session)
  await session.cluster.pin(await cidOf('meanwhile'))
  session.cluster.breakAfter = 0
  const listPins = vi.spyOn(session.cluster, 'pins')
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => listPins.mock.calls.length).toBeGreaterThan(0)
  session.cluster.breakAfter = Infinity
  await expect.poll(() => list.table.size, { timeout: 5_000 }).toBe(2)
})
