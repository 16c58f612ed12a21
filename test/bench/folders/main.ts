/** Implements `npm run bench -- --folders`, which prints tables in Markdown. */
import { dirname } from 'node:path'
import { buildRelease, isRelease } from '../../releases.ts'
import { cpuRows } from './cpu-times.ts'
import { transferRows } from './transfers.ts'

interface FolderOptions {
  readonly only: string
  readonly small?: string | undefined
  readonly program?: string | undefined
}

export async function* folderLines ({ only, small = '10000', program }: FolderOptions): AsyncGenerator<string> {
  const programs = program && (isRelease(program) ? await buildRelease(program) : dirname(program))
  const tables = { bytes: transferRows(60e6, programs), cpu: cpuRows(Number(small), 100e6, programs) }
  for (const [name, rows] of Object.entries(tables)) {
    if (only !== '' && !only.split(',').includes(name)) continue
    let isFirst = true
    for await (const cells of rows) {
      if (isFirst) yield ''
      yield `| ${cells.join(' | ')} |`
      if (isFirst) yield `|${'---|'.repeat(cells.length)}`
      isFirst = false
    }
  }
}
