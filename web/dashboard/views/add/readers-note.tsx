/** Says who can read an upload, because the members of a community may be strangers. */
import type { JSX } from 'preact'
import { parseName } from '../../../../src/content/versions/syntax.ts'
import { hrefOfName } from '../../content/location.ts'
import { encryptedHeadOf, keyringOf } from '../../encryption/keyring.ts'
import { getName } from '../../session/get-name.ts'
import type { Session } from '../../session/session.ts'
import { Notice, useLoaded, valueOf } from '../../ui/index.ts'
import { useRewards } from '../rewards.tsx'

export function ReadersNote ({ session }: { readonly session: Session }): JSX.Element | null {
  if (session.account === undefined) return <MembersNote session={session} />
  return (
    <p class="field-note">
      {session.account.state.requiresEncryption === true
        ? 'This page encrypts new files with your key before it sends them.'
        : 'Not encrypted: whoever stores the files for this service can read what you add here.'}
    </p>
  )
}

function MembersNote ({ session }: { readonly session: Session }): JSX.Element | null {
  const rewards = useRewards(session)
  if (valueOf(rewards) !== undefined) {
    return (
      <Notice tone="warning">
        Not encrypted: every machine in this community, and anyone with its invitation, can read what you add here.
      </Notice>
    )
  }
  // A tab cannot tell whether its cluster has rewards.
  return session.mode === 'tab' || rewards.kind === 'failed'
    ? <p class="field-note">Not encrypted: every member of the cluster can read what you add here.</p>
    : null
}

/** The note for an upload that is published under `name`, which may be an encrypted name. */
export function NameReadersNote ({ session, name }: { readonly session: Session, readonly name: string }): JSX.Element {
  const load = async (signal: AbortSignal) => await getName(session, parseName(name), signal)
  const state = valueOf(useLoaded(session, `name ${name}`, load, ['pin:removed'])[0])
  const head = encryptedHeadOf(state)
  if (state === undefined || head === undefined) return <ReadersNote session={session} />
  return keyringOf(session).canUpload(state)
    ? (
      <Notice>
        “{name}” is encrypted, so this page encrypts the upload.{' '}
        {head.nameKey === undefined ? 'File names and sizes' : 'Sizes'} stay visible.
      </Notice>
    )
    : (
      <Notice tone="warning">
        “{name}” is encrypted. Enter its key and any other recipients on <a href={hrefOfName(state.name)}>its page</a>
        {' '}
        first.
      </Notice>
    )
}
