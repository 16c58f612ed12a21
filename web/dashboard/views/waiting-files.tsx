/** Shows the files that exist only in this browser. */
import type { JSX } from 'preact'
import { listText, plural, titleOf } from '../format.ts'
import { hrefOf } from '../route.ts'
import type { Session } from '../session/session.ts'
import { refusalOf, type WaitingFile, waitingFilesOf } from '../session/waiting-files.ts'
import { Badge, Icon, useChanges, useWhyOffline } from '../ui/index.ts'

export function WaitingState ({ file }: { readonly file: WaitingFile }): JSX.Element {
  const refusal = refusalOf(file)
  return (
    <a href={hrefOf('pins', file.cid)}>
      {refusal === undefined
        ? <Badge tone="busy">only in this browser</Badge>
        : <span class="upload-error">Only in this browser, because {refusal}</span>}
    </a>
  )
}

/** Shows nothing while a server is fetching the files, which usually takes only a moment. */
export function WaitingBanner ({ session }: { readonly session: Session }): JSX.Element | null {
  const files = [...useChanges(waitingFilesOf(session)).files.values()]
  const isOffline = useWhyOffline(session) !== undefined
  const refused = files.find((file) => file.error !== undefined)
  if (files.length === 0 || (!isOffline && refused === undefined)) return null
  return (
    <div class="banner" role="status">
      <Icon name="warning" />
      <p>
        {plural(files.length, 'item is', 'items are')} only in this browser:{' '}
        {listText(files.map((file) => titleOf(file)))}.{' '}
        {refused === undefined ? 'Keep this page open until a server is reachable.' : (
          <>
            The cluster cannot store <a href={hrefOf('pins', refused.cid)}>{titleOf(refused)}</a>, because{' '}
            {refusalOf(refused)}.
          </>
        )}
      </p>
    </div>
  )
}
