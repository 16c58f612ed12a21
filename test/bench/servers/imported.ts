/** Fills a peer with many pins faster than its API can. */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { MockKuboProcess } from '../../kubo/mock-process.ts'
import { call, freshCid } from '../load/load.ts'

interface Imported {
  readonly cids: readonly string[]
  /** A copy of the datastore after the import. */
  readonly copy: string
}

/**
 * Returns a function that fills a stopped peer's datastore, and its mock kubo. Only its first call runs `state import`;
 * later calls copy the result.
 */
export function importOnce (): (
  count: number,
  peer: { readonly datastore: string, readonly mock: MockKuboProcess, readonly run: (...args: string[]) => unknown }
) => Promise<void> {
  let imported: Imported | undefined
  return async (count, { datastore, mock, run }) => {
    if (imported?.cids.length === count) cpSync(imported.copy, datastore, { recursive: true })
    else {
      const folder = mkdtempSync(join(tmpdir(), 'pinswarm-imported-'))
      process.once('exit', () => {
        rmSync(folder, { recursive: true })
      })
      const cids = Array.from({ length: count }, freshCid)
      const pin = { type: 'pin', name: 'bench', max_depth: -1, replication_factor_min: -1, replication_factor_max: -1 }
      const timestamp = new Date().toISOString()
      const file = join(folder, 'pins.json')
      writeFileSync(file, cids.map((cid) => JSON.stringify({ cid, timestamp, ...pin })).join('\n'))
      await run('state', 'import', '--force', file)
      const copy = join(folder, 'datastore')
      cpSync(datastore, copy, { recursive: true })
      imported = { cids, copy }
    }
    for (let from = 0; from < count; from += 1000) {
      const path = `/api/v0/pin/add?arg=${imported.cids.slice(from, from + 1000).join('&arg=')}`
      await call(`http://127.0.0.1:${mock.port}`, 'POST', path)
    }
  }
}
