/** The Share button of a pin's page. Inside a folder, it shares only the file or folder that is open. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { contains, publishedName } from '../../../../src/features/sharing/titles.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { isShared } from '../../../../src/model/pin/sharing.ts'
import { parsePath } from '../../content/location.ts'
import { pinListOf } from '../../pin-list/pin-list.ts'
import { useRoute } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import { Button, useChanges } from '../../ui/index.ts'
import { ShareDialog } from '../share/dialog.tsx'

interface ShareProps {
  readonly session: Session
  readonly pin: Pin
  /** Called after the pin was shared or unshared. */
  readonly onChange: () => void
}

export function ShareButton ({ session, pin, onChange }: ShareProps): JSX.Element {
  const [isOpen, setIsOpen] = useState(false)
  const file = { cid: pin.cid.toString(), name: pin.name }
  const path = parsePath(useRoute().query['path'])
  const item = { ...file, path: [...publishedName(file) === undefined ? [] : ['content'], ...path].join('/') }
  const { links } = useChanges(pinListOf(session))
  const shared = isShared(pin) || links.of(file).some((link) => contains(link, item))
  return (
    <>
      <Button icon={shared ? 'check' : 'open'} onClick={() => setIsOpen(true)}>{shared ? 'Shared' : 'Share'}</Button>
      {isOpen && <ShareDialog session={session} item={item} onChange={onChange} onClose={() => setIsOpen(false)} />}
    </>
  )
}
