/** The rewards checks of `config check`. They are warnings, because the peer starts and stores content regardless. */
import { errorText } from '../../../src/base/component.ts'
import type { Findings } from '../../../src/config/schema/diagnostics.ts'
import type { RewardsConfig } from '../../../src/config/sections/rewards.ts'
import { addressProblem } from '../../../src/features/rewards/address-check.ts'
import type { Folder } from '../../folder/folder.ts'
import { exists } from '../../folder/setup.ts'
import { payerFiles, termsName } from './payer-files.ts'

export async function inspectRewards (
  folder: Folder,
  self: string | undefined,
  rewards: RewardsConfig | undefined,
  findings: Findings
): Promise<void> {
  const problem = rewards === undefined || rewards.payTo === '' ? undefined : addressProblem(rewards.payTo)
  if (problem !== undefined) findings.warn('rewards.pay_to', ` is not a valid payout address: ${problem}`)
  if (self === undefined) return
  if (rewards?.payer === self) {
    await payerFiles(folder, self).readTerms().catch((error: unknown) => {
      findings.warn(termsName, ` cannot be used, so the payer signs no new terms: ${errorText(error)}`)
    })
  } else if (await exists(folder.at(termsName))) {
    findings.warn(termsName, ' has no effect, because rewards.payer is not the ID of this server')
  }
}
