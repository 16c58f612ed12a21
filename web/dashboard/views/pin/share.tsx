/** The Share button of a page. It shares exactly the entry that is selected, or else the file or folder that is open. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { contains, type Shareable } from '../../../../src/features/sharing/titles.ts'
import { parsePath } from '../../content/location.ts'
import { pinListOf } from '../../pin-list/pin-list.ts'
import { useRoute } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import { Button, useChanges } from '../../ui/index.ts'
import { ShareDialog } from '../share/dialog.tsx'

interface ShareProps {
  readonly session: Session
  /** The whole content of the pin. */
  readonly file: Shareable
  readonly isPublic: boolean
  /** The names of the selected entries of the open folder. */
  readonly selected: readonly string[]
  /** Called after the pin was shared or unshared. */
  readonly onChange: () => void
}

export function ShareButton ({ session, file, isPublic, selected, onChange }: ShareProps): JSX.Element {
  // The dialog keeps its item if the selection ends, as it does when someone else changes the selected file.
  const [opened, setOpened] = useState<string>()
  const path = [file.path ?? [], parsePath(useRoute().query['path']), selected].flat().join('/')
  const { links } = useChanges(pinListOf(session))
  const shared = selected.length <= 1 && (isPublic || links.of(file).some((link) => contains(link, { ...file, path })))
  const blocked = selected.length > 1 ? 'A link opens one file or one folder. Select only one.' : undefined
  return (
    <>
      <Button icon={shared ? 'check' : 'open'} blocked={blocked} onClick={() => setOpened(path)}>
        {shared ? 'Shared' : 'Share'}
        {selected.length === 1 && `${shared ? ':' : ''} “${selected.join()}”`}
      </Button>
      {opened !== undefined && (
        <ShareDialog
          session={session}
          item={{ ...file, path: opened }}
          onChange={onChange}
          onClose={() => setOpened(undefined)}
        />
      )}
    </>
  )
}
