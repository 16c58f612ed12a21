/**
 * Files of the payer, the peer that calculates rewards. `rewards.json` holds the reward terms, and `rewards/<epoch>/`
 * holds the payout files of one reward period (epoch).
 */
import { mkdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { decodeText, parseJsonText } from '../../../src/base/input/text.ts'
import type { PayerFiles } from '../../../src/features/rewards/epoch-ends.ts'
import { RewardsError } from '../../../src/features/rewards/errors.ts'
import { readTerms, type Terms } from '../../../src/features/rewards/policy.ts'
import type { Folder } from '../../folder/folder.ts'
import { exists } from '../../folder/setup.ts'
import { bytesIfExists, readIfExists, writeAtomic } from '../../system/files.ts'
import { rename } from '../../system/rename.ts'

export const termsName = 'rewards.json'

/** Exists from `rewards init` until the first policy is signed, and contains the time of that command. */
const firstStartName = 'rewards-first-start'
/** A marker whose file was created more than this many ms after the time in it is a copy from a backup. */
const copyAfter = 10_000

/** Lets the payer sign its first policy without waiting for a member. */
export async function markFirstStart (folder: Folder): Promise<void> {
  await writeAtomic(folder.at(firstStartName), `${new Date().toISOString()}\n`, 0o644)
}

/** Leaves `closes` out if it has its default, so that it keeps following the number of auditors. */
function termsText (terms: Terms, payer: string): string {
  const { closes, ...others } = terms
  return `${JSON.stringify(readTerms(others, payer).closes === closes ? others : terms, null, 2)}\n`
}

export const payerFiles = (folder: Folder, payer: string): PayerFiles => ({
  termsName,
  readTerms: async () => {
    const bytes = await bytesIfExists(folder.at(termsName))
    if (bytes === undefined) {
      throw new RewardsError(
        'file not found. A restored payer writes it when it has received the ledger from a member. Only for a new community, run `pinswarm service rewards init`'
      )
    }
    return readTerms(parseJsonText(decodeText(bytes, termsName), termsName), payer)
  },
  hasTerms: async () => await exists(folder.at(termsName)),
  replaceTerms: async (terms) => {
    const old = await readIfExists(folder.at(termsName))
    const copy = `rewards.old-${Math.floor(Date.now() / 1000)}.json`
    if (old !== undefined) await writeAtomic(folder.at(copy), old, 0o644)
    await writeAtomic(folder.at(termsName), termsText(terms, payer), 0o644).catch(async (error: unknown) => {
      // The caller retries, which must not fill the folder with copies.
      await rm(folder.at(copy), { force: true })
      throw error
    })
    return old === undefined ? undefined : copy
  },
  isFirstStart: async () => {
    const text = await readIfExists(folder.at(firstStartName))
    if (text === undefined) return false
    return (await stat(folder.at(firstStartName))).birthtimeMs <= Date.parse(text.trim()) + copyAfter
  },
  endFirstStart: async () => await rm(folder.at(firstStartName), { force: true }),
  isSaved: async (epoch) => await exists(folder.at(join('rewards', String(epoch)))),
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
