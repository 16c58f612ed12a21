/** Leaves the cluster, after naming the files that would be lost with this browser's data. */
import type { JSX } from 'preact'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { cancelNode } from '../../../../src/api/client/content.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { sentences } from '../../../../src/model/problem.ts'
import { tabApi } from '../../../features/tab-api.ts'
import { archiveOf } from '../../content/read.ts'
import { plural, titleOf } from '../../format.ts'
import type { Session } from '../../session/session.ts'
import type { WaitingFile } from '../../session/waiting-files.ts'
import { confirm, useLoaded, valueOf } from '../../ui/index.ts'
import { isActive, uploadsOf } from '../../uploads/uploads.ts'
import { DownloadButton } from '../pin/download.tsx'

function OnlyCopy ({ session, file }: { readonly session: Session, readonly file: WaitingFile }): JSX.Element {
  const [{ client }, { cid }, name] = [session, file, file.name || file.cid]
  const [loaded] = useLoaded(session, cid, async (signal) => {
    const node = await client.get(cid, { signal })
    await cancelNode(node)
    return node.kind === 'directory'
  })
  const isFolder = valueOf(loaded) === true
  return (
    <li>
      <bdi>{titleOf(file)}</bdi>
      <DownloadButton
        label="Download"
        name={isFolder ? `${name}.zip` : name}
        url={undefined}
        open={async (signal) =>
          isFolder
            ? await archiveOf(client, cid, name, { signal })
            : { size: undefined, content: client.cat(cid, { signal }) }}
      />
    </li>
  )
}

export async function leave (session: Session): Promise<void> {
  const isOnline = session.peer?.serverReachable === true
  const files = await toArray(clientOf(tabApi, session.client.json).waitingFiles({ all: isOnline })).catch(() =>
    undefined
  )
  const uploads = uploadsOf(session).all.filter(isActive).length
  const hasFiles = files !== undefined && files.length > 0
  const text = sentences(
    'This deletes the cluster secret, this machine’s identity and all stored content from this browser.',
    uploads > 0 && `It cancels ${plural(uploads, 'upload')}.`,
    (!isOnline || files === undefined)
      && 'No server can confirm now that it still has the files that you added earlier.',
    hasFiles
      && `No server has confirmed a copy of ${
        plural(files.length, 'item')
      }. Download what you want to keep, or it is lost:`,
    isOnline && files?.length === 0 && 'A server has every file that this browser stores.'
  )
  const details = hasFiles
    ? (
      <ul class="only-copies" aria-label="Files that only this browser has">
        {files.map((file) => <OnlyCopy key={file.cid} session={session} file={file} />)}
      </ul>
    )
    : undefined
  const question = { title: `Leave ${session.title}?`, text, details, action: 'Leave and delete', danger: true }
  if (await confirm({ ...question, isUnprompted: hasFiles })) await session.leave()
}
