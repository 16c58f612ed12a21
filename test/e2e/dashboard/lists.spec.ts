/** Bulk pinning from pasted or uploaded CID lists in the dashboard. */
import { testCid } from '../../contract/values.ts'
import { errorsOf, expectAccessible, isLive } from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

const texts = Array.from({ length: 300 }, (_, number) => testCid(number).toString())

test('pins a pasted or uploaded CID list with its names and shows the rejected lines', async ({ page, cluster }) => {
  const errors = errorsOf(page)
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#/add`)
  await isLive(page)
  await page.getByLabel('List of CIDs').setInputFiles({
    name: 'photos.csv',
    mimeType: 'text/csv',
    buffer: Buffer.from(
      `name;cid\r\n${texts.map((cid, number) => `photo ${number};${cid}`).join('\r\n')}\r\nbroken;${
        texts[0]?.slice(0, -3) ?? ''
      }\r\n`
    )
  })
  const list = page.getByRole('region', { name: 'List', exact: true })
  await expect(list).toContainText('photos.csv: 300 CIDs')
  await expect(list).toContainText('names from column 1 (name)')
  await expect(list).toContainText('line 302: invalid cid')
  await expectAccessible(page)
  await page.getByRole('button', { name: 'Pin 300 CIDs' }).click()
  const run = page.getByRole('region', { name: 'Pinning a list' })
  await expect(run).toContainText('300 pinned')

  await page.getByLabel('CID or path').focus()
  await page.evaluate((text) => {
    const data = new DataTransfer()
    data.setData('text/plain', text)
    document.activeElement?.dispatchEvent(
      new ClipboardEvent('paste', { clipboardData: data, bubbles: true, cancelable: true })
    )
  }, `${texts[0] ?? ''}\nhttps://ipfs.io/ipfs/${testCid(999).toString()}\n`)
  await page.getByRole('button', { name: 'Pin 2 CIDs' }).click()
  await expect(run).toContainText('1 pinned, 1 already pinned')

  const [image, thumbnail] = [testCid(1000).toString(), testCid(1001).toString()]
  await page.getByLabel('List of CIDs').setInputFiles({
    name: 'nfts.csv',
    mimeType: 'text/csv',
    buffer: Buffer.from(`name,image,thumbnail\nFox,${image},${thumbnail}\n`)
  })
  await expect(list).toContainText('1 CID in this list will not be pinned')
  await expect(list).toContainText(`line 2, in column 3 (thumbnail): ${thumbnail}`)
  await expectAccessible(page)
  await list.getByLabel('Pin column 3 (thumbnail)').check()
  await page.getByRole('button', { name: 'Pin 2 CIDs' }).click()
  await expect(run).toContainText('2 pinned')
  await page.goto(`${node.base}/webui/#/pins`)
  // Search for the pin, because its row may not be on screen. The table renders only visible rows, and pins created in
  // the same second can appear in any order.
  await page.getByLabel('Search by name, metadata or CID').fill('photo 299')
  await expect(page.getByText('photo 299').first()).toBeVisible()
  expect(errors).toEqual([])
})
