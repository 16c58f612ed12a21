/**
 * The dialog that previews a change of the member list, and reports its result. It also asks which role to give to each
 * machine that is not on the list.
 */
import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ClientOf } from '../../../../src/api/client/client-of.ts'
import type { ListedPeer, memberListApi, MemberListChange } from '../../../../src/api/definitions/member-list.ts'
import {
  type AccessChange,
  adviceWithoutList,
  nameOf,
  previewNotes,
  requestChange,
  resultNotes,
  roleText,
  unenforcedNote
} from '../../../../src/api/overview/access.ts'
import { isLarge } from '../../../../src/api/overview/triage.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import type { Session } from '../../session/session.ts'
import { Select } from '../../ui/field.tsx'
import {
  Button,
  Checkbox,
  Dialog,
  Failure,
  formatTime,
  Loading,
  Notice,
  plural,
  Tag,
  useLoaded,
  valueOf
} from '../../ui/index.ts'
import { Shortlist } from '../../ui/shortlist.tsx'

export interface Pending {
  /** The client for the member list API, with admin rights. */
  readonly calls: ClientOf<typeof memberListApi>
  readonly change: AccessChange
}

export const Sentences = ({ texts }: { readonly texts: readonly string[] }): JSX.Element => (
  <>{texts.map((text) => <p key={text}>{text}</p>)}</>
)

export const peerText = ({ id, name }: ListedPeer): string => `${name} ${id}`

export function PeerRow (
  { peer, children }: { readonly peer: ListedPeer, readonly children: ComponentChildren }
): JSX.Element {
  const { id, kind, online, lastSeen, list } = peer
  const facts = [
    `…${id.slice(-8)}`,
    kind === 'tab' && 'browser',
    online ? 'online' : lastSeen === undefined ? 'offline' : `last seen ${formatTime(lastSeen)}`,
    list === 'none' && 'lacks the list'
  ]
  return (
    <li>
      <div class="role-name">
        <strong dir="auto">{nameOf(peer)}</strong> <Tag>{roleText(peer)}</Tag>
        <p class="muted" title={id}>{facts.filter(Boolean).join(', ')}</p>
      </div>
      <div>{children}</div>
    </li>
  )
}

const answers = [['', 'Choose…'], ['members', 'Member'], ['readers', 'Reader'], ['unlisted', 'Leave unlisted']] as const
type Answer = typeof answers[number][0]

const roleEffects = {
  member: 'A member can read, change and remove all files.',
  reader: 'A reader stores and reads files, but cannot change them.',
  revoked: 'The other machines disconnect it at once, and automatic repair replaces its copies.'
}

function roleNotes (change: AccessChange, { mode }: MemberListChange): readonly string[] {
  if (!('role' in change)) return []
  const isEnforced = change.role !== 'reader' || mode !== 'open'
  return [
    isEnforced
      ? roleEffects[change.role]
      : `${unenforcedNote} To prevent that, switch the cluster to restricted afterwards.`
  ]
}

const titleOf = (change: AccessChange): string =>
  'mode' in change
    ? `Switch to ${change.mode}`
    : change.role === 'revoked'
    ? `Revoke ${change.name}`
    : `Make ${change.name} a ${change.role}`

export function ChangeDialog (
  { session, calls, change, onClose }: Pending & { readonly session: Session, readonly onClose: () => void }
): JSX.Element {
  // `force` makes the preview skip the server's safety checks, which can be slow. They run when the change is applied.
  const [loaded, reload] = useLoaded(
    session,
    'preview',
    async () => await requestChange(calls, change, { dryRun: true, force: true })
  )
  const preview = valueOf(loaded)
  const undecided = preview?.undecided ?? []
  const [chosen, setChosen] = useState<Readonly<Record<string, Answer>>>({})
  const [common, setCommon] = useState<Answer>('')
  // The answer covers only the machines that are known now, so that a newcomer gets no role unnoticed.
  const chooseForAll = (answer: Answer): void => {
    setCommon(answer)
    setChosen(Object.fromEntries(undecided.map(({ id }) => [id, answer])))
  }
  const [force, setForce] = useState(false)
  const [isBusy, setBusy] = useState(false)
  const [failure, setFailure] = useState<unknown>()
  const [result, setResult] = useState<MemberListChange>()
  const idsWith = (answer: Answer): string[] =>
    undecided.map(({ id }) => id).filter((id) => (chosen[id] ?? '') === answer)
  const apply = (): void => {
    setBusy(true)
    setFailure(undefined)
    const decisions = { members: idsWith('members'), readers: idsWith('readers'), unlisted: idsWith('unlisted'), force }
    void requestChange(calls, change, decisions).then(setResult, (error: unknown) => {
      setFailure(error)
      // Reload the preview, because another machine that is not on the member list may have connected since.
      reload()
    }).finally(() => setBusy(false))
  }
  const isRevocation = 'role' in change && change.role === 'revoked'
  const actions = (
    <>
      <Button onClick={onClose}>{result === undefined ? 'Cancel' : 'Done'}</Button>
      {result?.warnings.length !== 0 && (
        <Button
          tone={isRevocation ? 'danger' : 'primary'}
          busy={isBusy}
          disabled={preview === undefined || idsWith('').length > 0}
          onClick={apply}
        >
          {result !== undefined ? 'Try again' : isRevocation ? 'Revoke' : 'Apply'}
        </Button>
      )}
    </>
  )
  return (
    <Dialog title={titleOf(change)} onClose={onClose} actions={actions}>
      {loaded.kind === 'loading' && <Loading />}
      {loaded.kind === 'failed' && <Failure what="This change is not possible" error={loaded.error} />}
      {result === undefined && preview !== undefined && (
        <Sentences texts={[...roleNotes(change, preview), ...previewNotes(preview)]} />
      )}
      {result === undefined && undecided.length > 0 && (
        <>
          <p>Choose a role for each unlisted machine.</p>
          {undecided.some(({ list }) => list === 'none') && <p>{adviceWithoutList}</p>}
          {isLarge(undecided.length) && (
            <Select
              label={`Role of all ${plural(undecided.length, 'machine')}`}
              value={common}
              options={answers}
              onChange={chooseForAll}
            />
          )}
          <Shortlist all={undecided} textOf={peerText}>
            {(shown) => (
              <ul class="roles" aria-label="Unlisted machines">
                {shown.map((peer) => (
                  <PeerRow key={peer.id} peer={peer}>
                    <Select
                      quiet
                      label={`Role of ${nameOf(peer)}`}
                      value={chosen[peer.id] ?? ''}
                      options={answers}
                      onChange={(answer) => setChosen({ ...chosen, [peer.id]: answer })}
                    />
                  </PeerRow>
                ))}
              </ul>
            )}
          </Shortlist>
        </>
      )}
      {result !== undefined && <Sentences texts={resultNotes(change, result)} />}
      {result?.warnings.map((text) => <Notice key={text} tone="warning">{text}</Notice>)}
      {failure !== undefined && <Failure what="Could not make the change" error={failure} />}
      {result === undefined && (force || errorCodeOf(failure) === 'needs_force') && (
        <Checkbox label="Force the change, although files may be lost" checked={force} onChange={setForce} />
      )}
    </Dialog>
  )
}
