/** Tests the dashboard's warning about two files with the same name. */
import { expect, it } from 'vitest'
import type { UploadEntry } from '../../../../src/api/client.ts'
import { clashIn } from '../../../../web/dashboard/uploads/name-clashes.ts'

const entry = (path: string, content: string): UploadEntry => ({
  kind: 'file',
  path,
  content: new File([content], path.split('/').at(-1) ?? '', { lastModified: 1_700_000_000_000 })
})

it('reports different files with the same path even if their sizes match, and allows identical files', async () => {
  expect(await clashIn([entry('x.txt', 'one'), entry('y.txt', 'two'), entry('x.txt', 'one'), entry('d/x.txt', 'two')]))
    .toBeUndefined()
  for (const other of ['two', 'three']) {
    expect(await clashIn([entry('d/x.txt', 'one'), entry('d/x.txt', other)])).toMatch(
      new RegExp(`^Two different files are named d/x.txt: 3 B \\(modified .*2023.*\\) and ${other.length} B`)
    )
  }
})
