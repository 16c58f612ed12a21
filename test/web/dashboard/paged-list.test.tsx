/** Tests the pin list of a tab that does not store the whole pinset. */
import { render } from 'preact'
import { expect, it, onTestFinished, vi } from 'vitest'
import { ApiError } from '../../../src/api/errors.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { allPins } from '../../../web/dashboard/pin-list/criteria.ts'
import { endPinList, pinListOf } from '../../../web/dashboard/pin-list/pin-list.ts'
import { PinsView } from '../../../web/dashboard/views/pins.tsx'
import { testPin } from '../../contract/consensus.ts'
import { versionPin } from '../../src/content/versions/versions.ts'
import { TestSession } from './session.ts'

const files = (count: number, from = 0): Pin[] =>
  Array.from({ length: count }, (_, at) => testPin(from + at, { name: `file ${from + at}` }))
const versions = (name: string, count: number): Pin[] =>
  Array.from({ length: count }, (_, at) => versionPin({ name, number: 1000 * (at + 2) }))

/** With `isUndecided`, the tab reports that it is partial only after a listing has waited for a server. */
async function open (pins: readonly Pin[], { isUndecided = false } = {}) {
  const session = new TestSession()
  session.mode = 'tab'
  const store = (added: readonly Pin[]): void =>
    added.forEach((pin) => session.cluster.pinset.set(String(pin.cid), pin))
  store(pins)
  const state = { ...await session.client.sync(), partial: true }
  const sync = vi.spyOn(session.client, 'sync').mockResolvedValue(state)
  if (isUndecided) {
    const { partial: _, ...undecided } = state
    const listing = vi.spyOn(session.client.json, 'allocations')
    sync.mockImplementation(() => Promise.resolve(listing.mock.calls.length === 0 ? undecided : state))
  }
  const root = document.body.appendChild(document.createElement('div'))
  render(<PinsView session={session} />, root)
  onTestFinished(() => {
    render(null, root)
    root.remove()
    endPinList(session)
  })
  const list = pinListOf(session)
  await expect.poll(() => list.isCurrent).toBe(true)
  const shows = async (text: string): Promise<void> => await expect.poll(() => root.textContent).toContain(text)
  return { session, list, root, store, shows, sync, state }
}

it('shows all versions of a name, although they are on several pages or arrive later', async () => {
  const { session, list, store } = await open([...files(200), ...versions('diary', 150)])
  const countOf = (name: string): number | undefined =>
    list.table.nameAt(list.table.names.findIndex((each) => each.endsWith(name)))?.versions.length
  while (countOf('diary') === undefined) {
    list.loadMore()
    await expect.poll(() => list.more.kind).toBe('loaded')
  }
  expect([countOf('diary'), list.hasMore]).toEqual([150, true])
  const later = versions('later', 3)
  store(later)
  session.emit({ type: 'pin:added', data: later[0] as Pin })
  await expect.poll(() => countOf('later')).toBe(3)
})

it('loads only a page if it is opened before the tab has decided to stay partial', async () => {
  const { list } = await open(files(150), { isUndecided: true })
  expect([list.rows.length, list.hasMore]).toEqual([100, true])
})

it('keeps the rows if the next page fails, and reports a failed search instead of no matches', async () => {
  const { session, list, root, shows } = await open(files(150))
  await shows('100 items loaded')
  const allocations = vi.spyOn(session.client.json, 'allocations').mockImplementation(() => {
    throw new ApiError(500, 'broken')
  })
  list.loadMore()
  await shows('Could not load more files: broken')
  expect(list.rows).toHaveLength(100)
  list.show({ ...allPins, search: 'nothing' })
  await shows('Could not load the files')
  expect(root.textContent).not.toMatch(/matches|matching/)
  allocations.mockRestore()
  await shows('No matching files')
})

it('still lists a new file after a search, until it is removed', async () => {
  const { session, list, shows } = await open(files(150))
  const data = testPin(999, { name: 'new' })
  const search = async (): Promise<void> => {
    list.show({ ...allPins, search: 'file 149' })
    await shows('1 match')
    list.show(allPins)
  }
  session.emit({ type: 'pin:added', data })
  await search()
  await shows('101 items loaded')
  session.emit({ type: 'pin:removed', data: String(data.cid) })
  await search()
  await shows('100 items loaded')
})

it('stops growing during a bulk import, and then no longer claims to be complete', async () => {
  const { session, list, shows } = await open(files(5))
  expect(list.hasMore).toBe(false)
  for (const data of files(1500, 5)) session.emit({ type: 'pin:added', data })
  await shows('1,005 items loaded')
})

it('loads the whole list once the tab syncs the whole pinset', async () => {
  const { session, list, root, shows, sync, state } = await open(files(150))
  const data = { ...state, partial: false }
  sync.mockResolvedValue(data)
  session.emit({ type: 'sync:progressed', data })
  await shows('150 items')
  expect(list.rows).toHaveLength(150)
  expect(root.textContent).not.toContain('Load more')
})
