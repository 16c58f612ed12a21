/** The dialog in which a manager chooses the closed browsers to take off the member list. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ListedPeer } from '../../../../src/api/definitions/member-list.ts'
import { nameOf } from '../../../../src/api/overview/access.ts'
import { Button, Checkbox, Dialog, Failure, formatTime, plural, toast } from '../../ui/index.ts'
import type { Pending } from './access-change.tsx'

/** Browsers that have not been seen for this many ms are selected at first. */
const longAbsence = 30 * 86_400_000

interface Props extends Pick<Pending, 'calls'> {
  readonly tabs: readonly ListedPeer[]
  readonly onClose: () => void
}

const labelOf = (tab: ListedPeer): string =>
  `${nameOf(tab)}, ${tab.lastSeen === undefined ? 'not seen recently' : `last seen ${formatTime(tab.lastSeen)}`}`

export function ForgetTabsDialog ({ calls, tabs, onClose }: Props): JSX.Element {
  const [chosen, setChosen] = useState(() =>
    tabs.filter(({ lastSeen = Infinity }) => lastSeen < Date.now() - longAbsence).map(({ id }) => id)
  )
  const [isBusy, setBusy] = useState(false)
  const [failure, setFailure] = useState<unknown>()
  const forget = (): void => {
    setBusy(true)
    void calls.memberForget({ body: { peers: chosen } }).then(() => {
      toast({ text: `Forgot ${plural(chosen.length, 'browser')}` })
      onClose()
    }, setFailure).finally(() => setBusy(false))
  }
  const actions = (
    <>
      <Button tone="quiet" onClick={() => setChosen(tabs.map(({ id }) => id))}>Select all</Button>
      <Button onClick={onClose}>Cancel</Button>
      <Button tone="danger" busy={isBusy} disabled={chosen.length === 0} onClick={forget}>
        {chosen.length === 0 ? 'Forget' : `Forget ${plural(chosen.length, 'browser')}`}
      </Button>
    </>
  )
  return (
    <Dialog title="Forget closed browsers" onClose={onClose} actions={actions}>
      <p>
        A forgotten browser is revoked, and leaves this list. It can return with a new invitation. Files that only it
        stores stay unavailable until then.
      </p>
      {tabs.toSorted((one, other) => (one.lastSeen ?? 0) - (other.lastSeen ?? 0)).map((tab) => (
        <Checkbox
          key={tab.id}
          label={labelOf(tab)}
          checked={chosen.includes(tab.id)}
          onChange={(isChecked) => setChosen(isChecked ? [...chosen, tab.id] : chosen.filter((id) => id !== tab.id))}
        />
      ))}
      {failure !== undefined && <Failure what="Could not forget the browsers" error={failure} />}
    </Dialog>
  )
}
