/** Browser tests of encrypted names, of the note on who can read plaintext, and of the list of customers. */
import type { Page } from '@playwright/test'
import { crc32 } from 'node:zlib'
import { createNameCipher, decryptionWith, encryptionTo, generateKey } from '../../../src/age.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { markMetadata } from '../../../src/content/versions/encryption-mark.ts'
import { createPeerProcess } from '../../processes.ts'
import { startPayer } from '../../src/features/rewards/processes.ts'
import {
  answer,
  click,
  download,
  drop,
  entriesOf,
  errorsOf,
  expectAccessible,
  expectFits,
  goTo,
  isLive,
  rowOf,
  textFile
} from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

const script = '<script>document.title = "ran"</script>'
const files = {
  'a.txt': 'the first secret',
  'empty.txt': '',
  'large.txt': 'more than one chunk '.repeat(10_000),
  'page.html': `<html>${script}`,
  'sub/b.txt': 'the second secret',
  'red.svg': `<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9">${script}<circle r="9" fill="red"/></svg>`
}

const folderOf = (given: Readonly<Record<string, string>>) =>
  ({
    kind: 'folder',
    entries: Object.entries(given).map(([path, text]) => ({ kind: 'file', path, content: new Blob([text]) } as const))
  }) as const

/** Reads the files of an uncompressed archive by its central directory, and checks their checksums. */
function unzip (zip: Buffer): Record<string, string> {
  const found: Record<string, string> = {}
  for (let at = zip.readUInt32LE(zip.length - 6); at < zip.length - 22;) {
    const name = zip.toString('utf8', at + 46, at + 46 + zip.readUInt16LE(at + 28))
    const start = zip.readUInt32LE(at + 42) + 30 + name.length
    const content = zip.subarray(start, start + zip.readUInt32LE(at + 24))
    expect(crc32(content), name).toBe(zip.readUInt32LE(at + 16))
    if (!name.endsWith('/')) found[name.slice(name.indexOf('/') + 1)] = content.toString()
    at += 46 + name.length + zip.readUInt16LE(at + 30)
  }
  return found
}

/** Collects the URLs that the page visits, and the requests and WebSocket frames that it sends. */
async function trafficOf (page: Page): Promise<readonly string[]> {
  const sent: string[] = []
  // Chromium reports the body of a Blob upload only if requests are intercepted.
  await page.route(/\/names/, async (route) => await route.fallback())
  page.on('request', (request) => sent.push(request.url(), JSON.stringify(request.headers()), request.postData() ?? ''))
  page.on('websocket', (socket) => socket.on('framesent', ({ payload }) => sent.push(payload.toString())))
  page.on('framenavigated', (frame) => sent.push(frame.url()))
  return sent
}

/** Returns everything that the page has stored, and its markup, as text. */
const storageOf = async (page: Page): Promise<string> =>
  await page.evaluate(async () => {
    const resultOf = async <T>(request: IDBRequest<T>): Promise<T> =>
      await new Promise((resolve, reject) => {
        request.addEventListener('success', () => resolve(request.result))
        request.addEventListener('error', () => reject(new Error('cannot read the database')))
      })
    const stored: unknown[] = [localStorage, sessionStorage, document.cookie, history.state, document.body.outerHTML]
    for (const { name = '' } of await indexedDB.databases()) {
      const database = await resultOf(indexedDB.open(name))
      for (const store of database.objectStoreNames) {
        stored.push(await resultOf(database.transaction(store).objectStore(store).getAll()))
      }
      database.close()
    }
    stored.push(await caches.keys())
    return JSON.stringify(
      stored,
      (_, value: unknown) =>
        value instanceof Uint8Array || value instanceof ArrayBuffer ? new TextDecoder().decode(value) : value
    )
  })

async function pasteKey (page: Page, key: string): Promise<void> {
  await click(page, 'Enter the key…')
  await page.getByLabel('Private key').fill(key)
  await answer(page, /This page comes from the server at 127\.0\.0\.1/, 'Use this key')
}

for (const mode of ['server', 'tab']) {
  test(`reads and edits an encrypted name in the dashboard of a ${mode}`, async ({ page, cluster }) => {
    const [errors, sent] = [errorsOf(page), await trafficOf(page)]
    const node = await cluster.peer('node')
    const { names } = new ClusterClient({ url: node.base })
    const [own, other, stranger] = [await generateKey(), await generateKey(), await generateKey()]
    const encryption = await encryptionTo([own.recipient, other.recipient])
    await names.publish('diary', folderOf({ 'old.txt': 'plain' }))
    await names.publish('diary', folderOf({ ...files, 'x.txt': 'x' }), { encryption, changeRecipients: true })
    const stateOf = async () => await names.get('diary') ?? Promise.reject(new Error('the name is gone'))
    const [main, dialog] = [page.getByRole('main'), page.getByRole('dialog')]
    const open = async (name: string): Promise<void> => await main.getByRole('link', { name }).first().click()
    const offered = main.getByRole('button', { name: /^(Download|Share|Add files|Add a folder)/ })

    await page.goto(`${node.base}/webui/#${mode === 'tab' ? await cluster.link([node]) : ''}`)
    if (mode === 'tab') await click(page, 'Join')
    await isLive(page)
    await goTo(page, 'Files')
    await expect(rowOf(page, 'diary')).toContainText('Encrypted')
    await rowOf(page, 'diary').getByRole('link').click()

    await test.step('without a key, it moves and removes, but neither downloads nor uploads', async () => {
      await page.getByLabel('Select a.txt').check()
      await expect(main.getByRole('button', { name: 'Move…', exact: true })).toBeVisible()
      await expect(offered).toHaveCount(0)
      await click(page, 'Clear the selection')
      await drop(page, [textFile('leak.txt', 'the dropped secret')])
      await expect(page.getByText('“diary” is encrypted. Enter its key')).toBeVisible()
      await open('x.txt')
      await expect(main.getByText('Enter the key to open or download this file')).toBeVisible()
      await expect(offered.or(main.getByRole('link', { name: 'Open' }))).toHaveCount(0)
      await click(page, 'Rename or move…')
      await dialog.getByLabel('Name').fill('y.txt')
      await answer(page, 'x.txt', 'Rename')
      await expect(page).toHaveURL(/path=y\.txt$/)
      await click(page, 'Remove this file')
      await answer(page, 'Remove “y.txt”', 'Remove')
      await expect(entriesOf(page)).toHaveText(['sub', 'a.txt', 'empty.txt', 'large.txt', 'page.html'])
      expect(sent.filter((text) => /assets\/age-/.test(text))).toEqual([])
    })

    await test.step('an invalid or another key opens nothing', async () => {
      await open('a.txt')
      await pasteKey(page, own.recipient)
      await expect(dialog.getByRole('alert')).toContainText('not a valid private key')
      await expectAccessible(page)
      await click(dialog, 'Close')
      await pasteKey(page, stranger.identity)
      await expect(dialog.getByRole('alert')).toContainText('This is the wrong key')
      await click(dialog, 'Close')
      await expect(offered).toHaveCount(0)
      expect(sent.filter((text) => /assets\/age-/.test(text))).not.toEqual([])
    })

    await test.step('a key file previews and downloads the plaintext, but never runs it', async () => {
      await click(page, 'Enter the key…')
      const keyFile = textFile('key.txt', `# public key: ${own.recipient}\r\n${own.identity}\r\n`)
      await page.getByLabel('Key file').setInputFiles([keyFile])
      await expect(page.getByRole('region', { name: 'Text of' })).toHaveText(files['a.txt'])
      expect(String((await download(page, 'Download')).bytes)).toBe(files['a.txt'])
      await open('diary')
      await expect(page.getByRole('list', { name: 'Images' }).locator('img')).toHaveJSProperty('naturalWidth', 9)
      expect(unzip((await download(page, 'Download as ZIP')).bytes)).toEqual(files)
      await page.getByLabel('Select large.txt').check()
      expect(String((await download(page, 'Download')).bytes)).toBe(files['large.txt'])
      await page.getByLabel('Select sub').check()
      expect(Object.keys(unzip((await download(page, 'Download')).bytes))).toEqual(['large.txt', 'sub/b.txt'])
      await open('page.html')
      const [popup] = await Promise.all([page.context().waitForEvent('page'), open('Open')])
      await expect(popup.locator('body')).toHaveText(files['page.html'])
      expect(await popup.evaluate(() => document.contentType)).toBe('text/plain')
      await popup.close()
      await open('diary')
      await open('red.svg')
      await expect(main.getByRole('img', { name: 'red.svg' })).toHaveAttribute('src', /^data:/)
      await open('diary')
    })

    await test.step('it uploads only with exactly the recipients of the name', async () => {
      await expect(entriesOf(page)).toHaveCount(5)
      await drop(page, [textFile('leak.txt', 'the dropped secret')])
      await expect(page.getByText('Enter its other recipients')).toBeVisible()
      await click(page, 'Enter the recipients…')
      await page.getByLabel('Public keys').fill(`${other.recipient} ${stranger.recipient}`)
      await click(page, 'Use these recipients')
      await expect(dialog.getByRole('alert')).toContainText('are not the recipients')
      await page.getByLabel('Public keys').fill(other.recipient)
      await click(page, 'Use these recipients')
      await page.getByLabel('Files to add').setInputFiles([
        textFile('a.txt', files['a.txt']),
        textFile('new.txt', 'the uploaded secret')
      ])
      // The identical file is recognized by its plaintext, and gets no copy.
      await answer(page, 'already has a.txt', 'Keep both')
      await expect(entriesOf(page)).toHaveText(['sub', 'a.txt', 'empty.txt', 'large.txt', 'new.txt', 'page.html'])
      const decryption = await decryptionWith([other.identity])
      const stored = await names.read((await stateOf()).current, { path: 'new.txt', decryption })
      expect(await stored.text()).toBe('the uploaded secret')
    })

    await test.step('no storage, URL or request has a key or plaintext', async () => {
      if (mode === 'server') expect(sent.join()).toContain('age-encryption.org/v1')
      const everything = `${await storageOf(page)} ${sent.join(' ')}`.toUpperCase()
      for (const secret of [own.identity, stranger.identity, 'dropped secret', 'uploaded secret', 'first secret']) {
        expect(everything.includes(secret.toUpperCase()), secret).toBe(false)
      }
    })

    await test.step('it forgets the key on request, and on a reload', async () => {
      await click(page, 'Forget the key')
      await expect(entriesOf(page)).toHaveCount(6)
      await expect(offered.or(main.locator('img'))).toHaveCount(0)
      await pasteKey(page, own.identity)
      await expect(main.getByRole('button', { name: 'Enter the recipients…' })).toBeVisible()
      await page.reload()
      await expect(main.getByRole('button', { name: 'Enter the key…' })).toBeVisible()
    })

    await test.step('the history restores only encrypted versions', async () => {
      const versions = page.getByRole('list', { name: 'Versions' }).getByRole('link')
      await versions.filter({ hasText: 'Not encrypted' }).click()
      await expect(main.getByText('this version is not. Every member can read it')).toBeVisible()
      await expect(main.getByRole('button', { name: 'Restore this version' })).toBeHidden()
      await versions.nth(3).click()
      await click(page, 'Restore this version')
      await answer(page, 'published as a new version', 'Restore')
      await expect(versions).toHaveCount(6)
      await click(page, 'Retention…')
      await page.getByLabel('Versions to keep').fill('20')
      await click(page, 'Save')
      await expect(page.getByText('Keeps 20 versions')).toBeVisible()
      expect((await stateOf()).current.recipientsHash).toBe(encryption.recipientsHash)
    })
    expect(errors).toEqual([])
  })
}

test('reads and edits hidden file names, and reveals none of them', async ({ page, cluster }) => {
  const [errors, sent] = [errorsOf(page), await trafficOf(page)]
  const node = await cluster.peer('node')
  const client = new ClusterClient({ url: node.base })
  const [{ names }, key] = [client, await generateKey()]
  const encryption = await encryptionTo([key.recipient])
  const [nameCipher, nextCipher] = [await createNameCipher(encryption), await createNameCipher(encryption)]
  const put = async (given: Readonly<Record<string, string>>) =>
    (await names.publish('diary', { ...folderOf(given), kind: 'edit' }, { encryption, nameCipher })).version
  const { version: first } = await names.publish(
    'diary',
    folderOf({ 'medical/referral.txt': 'one', 'divorce.txt': 'two' }),
    { encryption, nameCipher }
  )
  await client.pin(first.content, {
    name: 'rescued',
    metadata: markMetadata({ ...encryption, nameKey: nameCipher.key })
  })
  const theirs = await put({ 'custody.txt': 'theirs' })
  await names.remove('diary', { version: theirs.cid })
  await put({ 'custody.txt': 'ours' })
  await toArray(client.pinRestore([theirs.cid]))
  const [main, dialog] = [page.getByRole('main'), page.getByRole('dialog')]
  const open = async (name: string): Promise<void> => await main.getByRole('link', { name }).first().click()
  const edits = main.getByRole('button', { name: /^(Merge|Add files|New folder|Rename|Remove \w+\.txt)/ })
  const text = page.getByRole('region', { name: 'Text of' })

  await page.goto(`${node.base}/webui/`)
  await isLive(page)
  await goTo(page, 'Files')

  await test.step('without the key, it says that the names are hidden, and offers no edit', async () => {
    await expect(rowOf(page, 'rescued')).toContainText('Encrypted')
    await rowOf(page, 'diary').getByRole('link').click()
    await expect(main.getByText('The file names are hidden')).toBeVisible()
    await expect(edits).toHaveCount(0)
    await drop(page, [textFile('biopsy.txt', 'three')])
    await expect(page.getByText('the file names are hidden. Enter the key first')).toBeVisible()
    expect(sent.filter((each) => /assets\/name-cipher-/.test(each))).toEqual([])
  })

  await test.step('with the key, it merges, compares, reads and edits', async () => {
    await pasteKey(page, key.identity)
    await click(page, 'Merge')
    await expect(entriesOf(page)).toHaveText(['medical', /^custody \(.+\)\.txt$/, 'custody.txt', 'divorce.txt'])
    await click(page, 'Remove divorce.txt')
    await answer(page, 'Remove “divorce.txt”', 'Remove')
    await expect(entriesOf(page)).toHaveCount(3)
    await click(page, 'Changes in this version…')
    await expect(dialog.getByRole('listitem')).toHaveText(['removeddivorce.txt'])
    await click(dialog, 'Close')
    await open('medical')
    await expect(entriesOf(page)).toHaveText(['referral.txt'])
    await page.getByLabel('Files to add').setInputFiles([
      textFile('referral.txt', 'one'),
      textFile('biopsy.txt', 'three')
    ])
    await answer(page, 'already has referral.txt', 'Keep both')
    await expect(entriesOf(page)).toHaveText(['biopsy.txt', 'referral.txt'])
    expect(unzip((await download(page, 'Download as ZIP')).bytes)).toEqual({
      'biopsy.txt': 'three',
      'referral.txt': 'one'
    })
    await open('biopsy.txt')
    await click(page, 'Rename or move…')
    await dialog.getByLabel('Name').fill('relapse.txt')
    await answer(page, 'biopsy.txt', 'Rename')
    await expect(page.getByRole('region', { name: 'Text of relapse.txt' })).toHaveText('three')
    expect(sent.filter((each) => /assets\/name-cipher-/.test(each))).not.toEqual([])
  })

  await test.step('it reads another key, but writes with it only once the user accepts it, also after a reload', async () => {
    await names.publish('diary', folderOf({ 'divorce.txt': 'four' }), {
      encryption,
      nameCipher: nextCipher,
      replacesNameKey: true
    })
    await expect(entriesOf(page)).toHaveText(['divorce.txt'])
    await page.reload()
    await pasteKey(page, key.identity)
    await expect(entriesOf(page)).toHaveText(['divorce.txt'])
    await expect(edits).toHaveCount(0)
    await drop(page, [textFile('biopsy.txt', 'five')])
    await expect(page.getByText('the key for the file names has changed. Accept it first')).toBeVisible()
    expect(sent.join()).not.toContain(nextCipher.encrypt('biopsy.txt'))
    await click(page, 'Accept the new key…')
    await answer(page, 'can read the file names that you add', 'Accept')
    await expect(edits.first()).toBeVisible()
    await drop(page, [textFile('biopsy.txt', 'five')])
    await expect(entriesOf(page)).toHaveText(['biopsy.txt', 'divorce.txt'])
  })

  await test.step('it searches and opens a pin with an encryption mark', async () => {
    await goTo(page, 'Files')
    await page.getByLabel('Search by name').fill('erral')
    await page.getByRole('link', { name: 'Search inside folders' }).click()
    await open('referral.txt')
    await expect(text).toHaveText('one')
    await expect(main.getByRole('button', { name: 'Share' })).toBeHidden()
    await click(page, 'Forget the key')
    await expect(main.getByText('The file names are hidden')).toBeVisible()
    await pasteKey(page, key.identity)
    await expect(text).toHaveText('one')
    await page.reload()
    await expect(main.getByText('The file names are hidden')).toBeVisible()
  })

  expect(sent.join()).toContain(nextCipher.encrypt('biopsy.txt'))
  const everything = `${await storageOf(page)} ${sent.join(' ')}`
  expect(everything.match(/.{0,60}(?:medical|referral|divorce|custody|biopsy|relapse)/g)).toBeNull()
  expect([nameCipher, nextCipher].filter(({ secret }) => everything.includes(secret))).toEqual([])
  expect(errors).toEqual([])
})

test('says who can read plaintext in a community, and lists the usage of its customers', async ({ page }) => {
  const env = { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ada:analytical' }
  const payer = await createPeerProcess({ name: 'payer', secret: '19'.repeat(32), ipfs: 'helia', env })
  try {
    const errors = errorsOf(page)
    await startPayer(payer)
    const admin = new ClusterClient({ url: payer.base, credentials: { user: 'ada', password: 'analytical' } })
    const { token } = await admin.tokens.create({ owner: 'bea', scopes: ['publish'], maxBytes: 5e6, expires: '1h' })
    await admin.tokens.create({ owner: 'cem', scopes: ['publish'], maxBytes: 2e9, expires: '1h' })
    const key = await generateKey()
    const encryption = await encryptionTo([key.recipient])
    const { names } = new ClusterClient({ url: payer.base, credentials: { token } })
    await names.publish('users/bea/plain', folderOf({ 'a.txt': 'a'.repeat(1e6) }))
    const file = { kind: 'file', entries: [{ kind: 'file', path: 'note.txt', content: new Blob(['one']) }] } as const
    await names.publish('users/bea/note.txt', file, { encryption })

    await page.goto(`${payer.base}/webui/#/add`)
    await page.getByLabel('Username').fill('ada')
    await page.getByLabel('Password').fill('analytical')
    await click(page, 'Log in')
    const note = page.getByText('anyone with its invitation, can read what you add here')
    await expect(note).toBeVisible()
    await goTo(page, 'Settings')
    await expect(page.getByRole('table', { name: 'Customers' }).getByRole('row').nth(1).getByRole('cell'))
      .toHaveText(['bea', '2', '2', '1.1 MB', '5.0 MB', ''])
    await expect(page.getByRole('row', { name: 'cem' })).toContainText('2.0 GB')
    const csv = String((await download(page, 'Export byte-days as CSV')).bytes)
    expect(await admin.json.request('GET', '/customers/usage')).toMatchObject({ text: csv })
    await expect(page.getByText(/\.csv covers \d+ days?/)).toBeVisible()
    await expectFits(page)
    await expectAccessible(page)

    await page.getByRole('link', { name: 'bea', exact: true }).click()
    await rowOf(page, 'users/bea/plain').getByRole('link').click()
    await expect(note).toBeVisible()
    await page.goBack()
    await rowOf(page, 'note.txt').getByRole('link').click()
    // The key's own public key is the only recipient, so no other is needed.
    await pasteKey(page, key.identity)
    await expect(page.getByRole('region', { name: 'Text of' })).toHaveText('one')
    await expect(note).toBeHidden()
    await page.getByLabel('File to add').setInputFiles([textFile('note.txt', 'two')])
    await answer(page, 'replaces all of its content', 'Publish')
    await expect(page.getByRole('region', { name: 'Text of' })).toHaveText('two')

    await goTo(page, 'Add')
    await expect(note).toBeVisible()
    await drop(page, [textFile('note.txt', 'three')])
    await page.getByLabel('Publish under a name').check()
    await expect(note).toBeVisible()
    await page.getByPlaceholder('Defaults to the file name').fill('users/bea/note.txt')
    await expect(page.getByText('so this page encrypts the upload')).toBeVisible()
    await expect(note).toBeHidden()
    await click(page, 'Publish note.txt')
    await answer(page, 'replaces all of its content', 'Publish')
    const decryption = await decryptionWith([key.identity])
    await expect.poll(async () => {
      const state = await names.get('users/bea/note.txt')
      return state && await (await names.read(state.current, { decryption })).text()
    }).toBe('three')
    expect(errors).toEqual([])
  } finally {
    await payer.stop('SIGKILL').then(payer.remove)
  }
})
