/** Opens the ledger and the payout files of a payer that a released version has run (`make-rewards.ts`). */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createNodePeer } from '../../../node/peer.ts'
import { readTerms } from '../../../src/features/rewards/policy.ts'
import { verifyPayout } from '../../../src/features/rewards/settle/verify-payout.ts'
import { fileFormats } from '../../../src/features/rewards/views.ts'
import { rewardsAt } from '../../src/features/rewards/processes.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { unpack } from './archives.ts'
import { apiPorts, optionsFor, restUrl } from './content.ts'

it.for(['0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0'])(
  'reproduces the report and payout files of version %s, and keeps its rules',
  async (version) => {
    const folder = await unpack(`rewards-${version}`, await temporaryFolder())
    const read = async (...path: string[]): Promise<string> => await readFile(join(folder, ...path), 'utf8')
    const peer = await createNodePeer({ ...optionsFor(folder), restApi: true, environment: apiPorts })
    onTestFinished(() => peer.stop())
    await peer.start()
    const rewards = rewardsAt({ base: restUrl(peer) })

    const { epoch } = JSON.parse(await read('served', 'report')) as { epoch: number }
    for (const format of fileFormats) {
      expect((await rewards.rewardsFile({ epoch, format })).text).toBe(await read('served', format))
    }
    expect(await verifyPayout(JSON.parse(await read('served', 'json-signed')))).toContain('match the signed records')
    expect(await verifyPayout(JSON.parse(await read('served', 'merkle')))).toContain('All 2 proofs')

    // The unchanged terms file must not lead to a new policy, which the members might be unable to read.
    const { now, payer } = await rewards.rewards()
    expect(now?.terms).toMatchObject(readTerms(JSON.parse(await read('rewards.json')), payer))
    expect(now?.terms).not.toHaveProperty('rules')
  }
)
