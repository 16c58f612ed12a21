/** Tests the pin list and the pin detail view against an in-memory cluster. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import type { ComponentChild } from 'preact'
import { render } from 'preact'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Inventory } from '../../../src/api/client.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import type { PinList } from '../../../web/dashboard/pin-list/pin-list.ts'
import { endPinList, pinListOf } from '../../../web/dashboard/pin-list/pin-list.ts'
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

/** Mocks the summary of the inventory, with the fields that the list reads. */
function serveInventory (session: TestSession, version: number, files = 0) {
  const summary = { source: 'server', version, files, caveats: [], peers: [], states: { pending: { files: 0 } } }
  return vi.spyOn(session.client, 'inventory').mockResolvedValue(summary as unknown as Inventory)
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

it('without an inventory, confirms the visible pins and repeats failed or interrupted requests', async () => {
  const { session, pins } = await sessionWith(2)
  const cid = String(pins[0]?.cid)
  const list = await loaded(session)
  const stateOf = (row: number): string | undefined => list.healthOf(row)?.state
  await expect.poll(() => stateOf(0)).toBe('unknown')
  session.held = { path: '/pins?', until: new Promise(() => {}) }
  list.setVisible([cid])
  await expect.poll(() => session.holding).toBeGreaterThan(0)
  session.held = undefined
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => new Set([0, 1].map(stateOf))).toEqual(new Set(['safe', 'unknown']))

  // The listing of unfinished pins also covers the rows that are not visible.
  session.cluster.statusOfPins = 'pin_error'
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => list.listing.counts.errors).toBe(2)
})

it('counts and filters all pins by the inventory, and loads only its changes', async () => {
  const { session, pins } = await sessionWith(100)
  const safe = { kind: 'file', size: 1000, state: 'safe', copies: 1, minimum: 1, missing: {} } as const
  const lost = { ...safe, state: 'unavailable', copies: 0, missing: { dead: 'offline' } } as const
  const summary = serveInventory(session, 1)
  const files = vi.spyOn(session.client, 'inventoryFiles').mockImplementation(async function* (since) {
    for (const { cid } of since === 0 ? pins : pins.slice(60)) yield { cid: String(cid), ...since === 0 ? safe : lost }
  })
  const root = draw(<PinsView session={session} />)
  await expect.poll(() => root.textContent).toContain('100 items, 100 kB')
  expect(root.textContent).toContain('At risk 0')
  await expect.poll(() => root.textContent).toContain('One copy')
  serveInventory(session, 2)
  pinListOf(session).refreshHealth()
  await expect.poll(() => root.textContent).toContain('At risk 40')
  expect(files.mock.calls.map(([since]) => since)).toEqual([0, 1])

  // An old result must not pass for a current one.
  summary.mockRejectedValue(new Error('no response'))
  session.held = { path: '/pins?', until: new Promise(() => {}) }
  pinListOf(session).refreshHealth()
  await expect.poll(() => root.textContent).toContain('Unknown 100')
})

it('does not claim that nothing is pinned while the pinset is still arriving', async () => {
  const { session } = await sessionWith(0)
  serveInventory(session, 1, 5)
  vi.spyOn(session.client, 'inventoryFiles').mockImplementation(async function* () {})
  const root = draw(<PinsView session={session} />)
  await expect.poll(() => root.textContent).toContain('Receiving the list of files')
})

it('finishes sorting while new pins keep arriving', async () => {
  const { session, pins: [pin] } = await sessionWith(1)
  if (pin === undefined) throw new Error('a pin was expected')
  const list = await loaded(session)
  await expect.poll(() => list.rows.length).toBe(1)
  for (let at = 0; at < 200_000; at++) {
    const name = `pin ${at * 7919 % 200_000}`
    list.table.put({ cid: `bafy${at}`, name, metadata: '', created: at, isPart: false, minimum: 1, holders: [] })
  }
  const timer = setInterval(() => {
    session.emit({ type: 'pin:added', data: pin })
  }, 5)
  onTestFinished(() => {
    clearInterval(timer)
  })
  await expect.poll(() => list.rows.length).toBe(200_001)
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
  await expect.poll(() => root.textContent).toContain('This file was removed')
  await session.cluster.pin(pin.cid, { name: 'pin 0' })
  session.emit({ type: 'events:dropped', data: 0 })
  await expect.poll(() => root.textContent).toContain('Status on each machine')
})

it('refetches failed statuses after Retry is clicked', async () => {
  const { session, pins: [pin] } = await sessionWith(1)
  const cid = pin?.cid.toString() ?? ''
  session.cluster.statusOfPins = 'pin_error'
  const list = await loaded(session)
  list.setVisible([cid])
  const failed = (): number => list.listing.counts.errors
  await expect.poll(failed).toBe(1)
  const root = draw(<PinView session={session} cid={cid} />)
  await expect.poll(() => root.textContent).toContain('failed')
  session.cluster.statusOfPins = 'pinned'
  const button = [...root.querySelectorAll('button')].find(({ textContent }) => textContent === 'Retry')
  button?.click()
  await expect.poll(() => root.textContent).not.toContain('failed')
  await expect.poll(failed).toBe(0)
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
  await expect.poll(() => list.table.size).toBe(2)
})

it('retries only the selected files that have failed', async () => {
  const { session, pins } = await sessionWith(3)
  const reasons = ['full', 'error', 'fetching'] as const
  serveInventory(session, 1, 3)
  vi.spyOn(session.client, 'inventoryFiles').mockImplementation(async function* () {
    for (const [at, reason] of reasons.entries()) {
      const cid = String(pins[at]?.cid)
      yield { cid, kind: 'file', size: 1, state: 'at_risk', copies: 1, minimum: 2, missing: { other: reason } } as const
    }
  })
  const recover = vi.spyOn(session.client, 'recover')
  const root = draw(<PinsView session={session} />)
  await expect.poll(() => root.textContent).toContain('With errors 2')
  root.querySelector<HTMLElement>('.tick-all')?.click()
  const retry = () => [...root.querySelectorAll('button')].find(({ textContent }) => textContent === 'Retry 1 item')
  await expect.poll(retry).toBeDefined()
  retry()?.click()
  await expect.poll(() => recover.mock.calls).toEqual([[String(pins[1]?.cid)]])
})
