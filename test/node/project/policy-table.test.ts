import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { pinsetStates, policy, purposes } from '../../../src/cluster/freshness/policy.ts'

it('the design page shows the table that the guards use', async () => {
  const page = await readFile(join(import.meta.dirname, '../../../docs/contributors/design.md'), 'utf8')
  const rows = [['State', ...purposes], ...pinsetStates.map((state) => [`\`${state}\``, ...policy[state]])]
  expect(page.split('\n')).toEqual(expect.arrayContaining(rows.map((cells) => `| ${cells.join(' | ')} |`)))
})
