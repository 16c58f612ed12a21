/**
 * Files of the payer, the peer that calculates rewards. `rewards.json` holds the reward terms, and `rewards/<epoch>/`
 * holds the payout files of one reward period (epoch).
 */
import { mkdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { decodeText, parseJsonText } from '../../src/input/text.ts'
import type { PayerFiles } from '../../src/rewards/epoch-ends.ts'
import { RewardsError } from '../../src/rewards/errors.ts'
import { readTerms } from '../../src/rewards/policy.ts'
import type { Folder } from '../folder/folder.ts'
import { exists } from '../folder/setup.ts'
import { bytesIfExists, writeAtomic } from '../system/files.ts'

export const termsName = 'rewards.json'

export const payerFiles = (folder: Folder, payer: string): PayerFiles => ({
  termsName,
  readTerms: async () => {
    const bytes = await bytesIfExists(folder.at(termsName))
    if (bytes === undefined) {
      throw new RewardsError('file not found. Create it with `ipfs-cluster-service rewards init`')
    }
    return readTerms(parseJsonText(decodeText(bytes, termsName), termsName), payer)
  },
  save: async (epoch, make) => {
    const path = folder.at(join('rewards', String(epoch)))
    if (await exists(path)) return
    // Write to a temporary folder and rename it, so that a payment script sees all files of an epoch or none.
    const draft = folder.at(join('rewards', `.${epoch}`))
    await mkdir(draft, { recursive: true })
    for (const { name, text } of await make()) await writeAtomic(join(draft, name), text, 0o644)
    await rename(draft, path)
  }
})
