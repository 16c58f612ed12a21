/** The form that renames this browser. */
import type { JSX } from 'preact'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { tabApi } from '../../../features/tab-api.ts'
import type { Session } from '../../session/session.ts'
import { Panel, toast, useMembers } from '../../ui/index.ts'
import { maxDeviceName } from '../connect/device-name.ts'
import { NameForm } from './forms.tsx'

export function DeviceName (
  { session, onRenamed }: { readonly session: Session, readonly onRenamed: () => void }
): JSX.Element {
  const members = useMembers(session)
  const saved = members.nameOf(members.self)
  const save = async (text: string): Promise<void> => {
    const name = text.trim().slice(0, maxDeviceName)
    if (name === '') throw new Error('it must not be empty')
    await clientOf(tabApi, session.client.json).tabRename({ body: { name } })
    toast({ text: 'Saved and in effect' })
    members.refresh()
    onRenamed()
  }
  return (
    <Panel title="This browser">
      <NameForm key={saved} session={session} saved={saved} readOnly={undefined} onSave={save} />
    </Panel>
  )
}
