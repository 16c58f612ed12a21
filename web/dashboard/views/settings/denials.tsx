/** Lists the content that is denied in the whole cluster, and lifts a denial. */
import type { JSX } from 'preact'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { takedownApi } from '../../../../src/api/definitions/takedown.ts'
import { listText } from '../../format.ts'
import type { Session } from '../../session/session.ts'
import { ActionButton } from '../../ui/action-button.tsx'
import { asAdmin } from '../../ui/admin.tsx'
import { confirm, formatCount, formatTime, Panel, shorten, Tag, toast } from '../../ui/index.ts'
import { type Denial, useDenials } from '../use-denials.ts'

const maxShown = 20

/** Shows nothing while nothing is denied. */
export function Denials ({ session }: { readonly session: Session }): JSX.Element | null {
  const [denials, reload] = useDenials(session)
  if (denials.length === 0) return null
  const lift = async ({ hashes: [cid = ''] }: Denial): Promise<void> => {
    const text = 'Links to this content open again, and it can be uploaded again.'
    if (!await confirm({ title: 'Lift this denial?', text, action: 'Lift', danger: true })) return
    const result = await asAdmin(session, async ({ json }) => await clientOf(takedownApi, json).denialLift({ cid }))
    if (result?.unconfirmed.length) toast({ text: `${listText(result.unconfirmed)} will lift it once reachable` })
    reload()
  }
  return (
    <Panel title="Denied content" aside={<Tag>Whole cluster</Tag>}>
      <p class="muted">
        No gateway serves this content. Only its hash is recorded. To deny more, run <code>pinswarm deny</code>.
      </p>
      {denials.toSorted((one, other) => other.deniedAt - one.deniedAt).slice(0, maxShown).map((denial) => (
        <div key={denial.hashes.join() + denial.reason} class="setting-current">
          <div>
            <strong dir="auto">{denial.reason || 'No reason given'}</strong>
            <p class="field-note">
              {formatTime(denial.deniedAt)} · <span class="mono">{shorten(denial.hashes[0] ?? '')}</span>
            </p>
          </div>
          <ActionButton verb="lift the denial" run={async () => await lift(denial)}>Lift…</ActionButton>
        </div>
      ))}
      {denials.length > maxShown && (
        <p class="muted">
          And {formatCount(denials.length - maxShown)} more, which <code>pinswarm deny --list</code> shows.
        </p>
      )}
    </Panel>
  )
}
