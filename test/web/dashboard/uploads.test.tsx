/** Tests the dashboard's upload queue and list. */
import { render } from 'preact'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { ClientRequest } from '../../../src/api/client.ts'
import { pinRunOf } from '../../../web/dashboard/pin-run.ts'
import type { UploadItem } from '../../../web/dashboard/uploads/uploads.ts'
import { uploadsOf } from '../../../web/dashboard/uploads/uploads.ts'
import { endText, percentOf } from '../../../web/dashboard/views/add/uploading.tsx'
import { UploadList } from '../../../web/dashboard/views/add/uploads.tsx'
import { TestSession } from './session.ts'

const itemOf = (title: string, content: Blob): UploadItem => ({
  title,
  isFolder: false,
  bytes: content.size,
  entries: [{ kind: 'file', path: title, content }]
})
const promptsOnClose = (): boolean => !dispatchEvent(new Event('beforeunload', { cancelable: true }))

/** A session whose next `breaks` uploads fail with a connection error. */
class BreakingSession extends TestSession {
  breaks = 0
  tries = 0
  override onRequest = ({ url }: ClientRequest): void => {
    if (!url.includes('/add')) return
    this.tries++
    if (this.breaks-- > 0) throw new TypeError('connection lost')
  }
}

it('keeps the options of content that is already stored, and shows its name', async () => {
  const session = new TestSession()
  const add = session.client.add.bind(session.client)
  session.client.add = (entries, options) => {
    if (options?.keepOptions === true) {
      options.onExisting?.({ cid: '', name: 'www', shared: true, sharded: false, keptExpiry: true })
    }
    return add(entries, options)
  }
  const root = document.createElement('div')
  onTestFinished(() => render(null, root))
  render(<UploadList session={session} />, root)
  uploadsOf(session).add(itemOf('a.txt', new Blob(['a'])), {})
  await expect.poll(() => root.textContent).toContain('already stored as www')
  expect(root.textContent).toContain('The expiry was not applied')
})

it('shows a limited number of rows for thousands of files, and still shows failed uploads', async () => {
  const session = new TestSession()
  const uploads = uploadsOf(session)
  const root = document.body.appendChild(document.createElement('div'))
  onTestFinished(() => {
    for (const { id } of uploads.all) uploads.cancel(id)
    render(null, root)
    root.remove()
  })
  const broken = new ReadableStream<Uint8Array>({
    start: (controller) => {
      controller.error(new Error('the disk is gone'))
    }
  }) as unknown as AsyncIterable<Uint8Array>
  for (let at = 0; at < 2000; at++) {
    uploads.add(
      {
        title: `file ${at}`,
        isFolder: false,
        bytes: 1,
        entries: [{ kind: 'file', path: `f${at}`, content: at === 0 ? broken : new Uint8Array(1) }]
      },
      {}
    )
  }
  render(<UploadList session={session} />, root)
  await expect.poll(() => root.textContent).toContain('The disk is gone')
  expect(root.querySelectorAll('li').length).toBeLessThanOrEqual(100)
  expect(root.textContent).toContain('And 1,900 more')
})

it('resends an interrupted upload, but gives up if the peer is reachable and keeps dropping the upload', async () => {
  const session = new BreakingSession()
  const uploads = uploadsOf(session)
  session.breaks = 1
  uploads.add(itemOf('once.txt', new Blob(['once'])), {})
  await expect.poll(() => uploads.all[0]?.state.kind).toBe('done')
  expect(session.tries).toBe(2)
  session.breaks = Infinity
  uploads.add(itemOf('never.txt', new Blob(['never'])), {})
  await expect.poll(() => uploads.all[1]?.state).toMatchObject({
    kind: 'failed',
    error: expect.stringMatching(/^the machine is not responding/) as string
  })
})

it.each([['Firefox/124.0', 0, 0], ['Firefox/124.0', 1, 1], ['Chrome/119.0', 0, 1]])(
  'in %s, names a file that is removed after %i attempts, and stops after %i',
  async (browser, removedAfter, tries) => {
    const userAgent = vi.spyOn(navigator, 'userAgent', 'get').mockReturnValue(`Mozilla/5.0 ${browser}`)
    onTestFinished(() => userAgent.mockRestore())
    const session = new BreakingSession()
    session.breaks = 1
    const gone = new Blob(['gone'])
    gone.slice = () => {
      if (session.tries < removedAfter) return new Blob(['e'])
      throw new DOMException('The file could not be read', 'NotReadableError')
    }
    const uploads = uploadsOf(session)
    uploads.add(itemOf('gone.txt', gone), {})
    await expect.poll(() => uploads.all[0]?.state).toEqual({
      kind: 'failed',
      canRetry: true,
      error: 'could not read gone.txt because it was changed or removed. Select it again'
    })
    expect(session.tries).toBe(tries)
  }
)

it('asks for confirmation before closing only while an upload is running', async () => {
  const session = new TestSession()
  const { promise, resolve } = Promise.withResolvers<undefined>()
  session.held = { path: '/add', until: promise }
  expect(promptsOnClose()).toBe(false)
  const uploads = uploadsOf(session)
  uploads.add(itemOf('a.txt', new Blob(['a'])), {})
  expect(promptsOnClose()).toBe(true)
  resolve(undefined)
  await expect.poll(() => uploads.isBusy).toBe(false)
  expect(promptsOnClose()).toBe(false)
})

it('asks for confirmation before closing during a bulk pin', async () => {
  const session = new TestSession()
  const { promise, resolve } = Promise.withResolvers<undefined>()
  session.held = { path: '/allocations/', until: promise }
  const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'
  const run = pinRunOf(session).start([{ number: 1, cid, name: '' }], {})
  expect(promptsOnClose()).toBe(true)
  resolve(undefined)
  await run
  expect(promptsOnClose()).toBe(false)
})

it('summarizes the progress and outcome of uploads', () => {
  const upload = {
    id: 1,
    title: 'a',
    isFolder: false,
    totalBytes: 100,
    entries: 1,
    sentBytes: 50,
    addedEntries: 0,
    state: { kind: 'sending' }
  } as const
  const done = { ...upload, state: { kind: 'done', cid: 'x' } } as const
  const failed = { ...upload, state: { kind: 'failed', error: 'y', canRetry: true } } as const
  expect([percentOf([]), percentOf([upload]), percentOf([upload, done]), percentOf([done, done])]).toEqual([
    0,
    50,
    75,
    99
  ])
  expect([endText([done]), endText([done, done]), endText([done, failed])]).toEqual([
    { text: 'Added a', tone: 'note' },
    { text: 'Added 2 items', tone: 'note' },
    { text: '1 of 2 uploads failed. See the Add page for details.', tone: 'error' }
  ])
})
