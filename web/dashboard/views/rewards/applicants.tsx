/** Lets the payer admit or reject the peers that have applied for rewards. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { rewardsApi } from '../../../../src/api/definitions/rewards.ts'
import type { OwnerJson } from '../../../../src/features/rewards/views.ts'
import { Checkbox, confirm, Panel, plural, toastError } from '../../ui/index.ts'
import { Shortlist } from '../../ui/shortlist.tsx'
import { Action, nameIn, type RewardsProps } from './parts.tsx'

/** Includes the address, so that a peer that changes it is no longer selected. */
const keyOf = ({ peer, claimed }: OwnerJson): string => `${peer} ${claimed}`

const decisions = {
  admit: {
    action: 'Admit',
    text:
      'Admitted machines receive files, and are paid to the listed addresses from the next epoch. Names are not verified, so check the peer IDs.'
  },
  reject: { action: 'Reject', text: 'A rejected machine can apply again with another address.' }
} as const

export function Applicants ({ session, overview, reload }: RewardsProps): JSX.Element {
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set())
  const nameOf = nameIn(overview)
  const waiting = overview.owners.filter(({ claimed }) => claimed !== '')
  const chosen = waiting.filter((owner) => selected.has(keyOf(owner)))
  const select = (owners: readonly OwnerJson[]): void => setSelected(new Set(owners.map(keyOf)))
  const button = (decision: keyof typeof decisions): JSX.Element => {
    const { action, text } = decisions[decision]
    const run = async (): Promise<void> => {
      if (!await confirm({ title: `${action} ${plural(chosen.length, 'machine')}?`, text, action })) return
      for (const { peer } of chosen) {
        await clientOf(rewardsApi, session.client.json)[decision === 'admit' ? 'rewardsAdmit' : 'rewardsReject']({
          peer
        })
          .catch((error: unknown) => toastError(`Could not ${decision} ${nameOf(peer)}`, error))
      }
      select([])
      reload()
    }
    return <Action title={action} run={run} disabled={chosen.length === 0} />
  }
  if (waiting.length === 0) {
    return (
      <Panel title="Applicants">
        <p class="muted">No machine is waiting to be admitted.</p>
      </Panel>
    )
  }
  return (
    <Panel
      title={`Applicants (${waiting.length})`}
      aside={<div class="view-actions">{button('reject')}{button('admit')}</div>}
    >
      {waiting.length > 1 && (
        <Checkbox
          label="Select all"
          checked={chosen.length === waiting.length}
          onChange={(checked) => select(checked ? waiting : [])}
        />
      )}
      <Shortlist all={waiting} textOf={({ peer, name }) => `${name} ${peer}`}>
        {(shown) => shown.map((owner) => (
          <Checkbox
            key={owner.peer}
            label={`${nameOf(owner.peer)}: ${owner.claimed}`}
            hint={owner.state === 'applicant' ? owner.peer : `${owner.peer}. Replaces the address ${owner.operator}`}
            checked={chosen.includes(owner)}
            onChange={(checked) => select(checked ? [...chosen, owner] : chosen.filter((other) => other !== owner))}
          />
        ))}
      </Shortlist>
    </Panel>
  )
}
