/** Tests the report of the longest test files. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { reportTimes } from '../../runner/times.ts'
import { temporaryFolder } from '../temporary-folder.ts'

test('the 15 longest files are printed, each with its longest run, and all are saved', async () => {
  const [root, printed] = [await temporaryFolder(), [] as string[]]
  const times = Array.from({ length: 40 }, (_, wall) => ({ file: `file-${wall}`, wall, cpu: undefined }))
  reportTimes(root, [...times, { file: 'file-39', wall: 1, cpu: 50 }], (text) => printed.push(...text.split('\n')))
  expect(printed.slice(2).map((line) => line.trim().split(/ +/).join(' ')))
    .toEqual(['1.0 50.0 file-39', ...times.slice(25, 39).map(({ file, wall }) => `${wall}.0 - ${file}`).toReversed()])
  expect((await readFile(join(root, 'test-results/test-times.txt'), 'utf8')).match(/file-/g)).toHaveLength(40)
})
