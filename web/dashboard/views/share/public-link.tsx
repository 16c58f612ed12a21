/** The part of the Share dialog that makes a whole pin public, and private again. */
import type { JSX } from 'preact'
import { makePrivate, makePublic } from '../../../../src/api/client/sharing/public-sharing.ts'
import { announceSummary, canShare, shareLink } from '../../../../src/api/client/sharing/share-links.ts'
import { innerPath, publishedName, titleOf } from '../../../../src/features/sharing/titles.ts'
import { nameTitle } from '../../format.ts'
import { Button, toast } from '../../ui/index.ts'
import { unlessHidden } from './hidden-files.ts'
import { LinkCard } from './link-card.tsx'
import { aboutServer, parentWarnings, searchFor, type ShareSectionProps } from './state.ts'

export function PublicLink (
  { session, item, pin, info, publicCid, isBusy, act }: ShareSectionProps
): JSX.Element | null {
  const client = session.client.json
  const isPart = innerPath(item) !== ''
  if (publicCid === undefined && (isPart || !canShare(info))) return null

  const share = (): void =>
    act('Could not share', async () => {
      await unlessHidden(async (allowHidden) => await makePublic(client, pin, { allowHidden }))
      return []
    })
  const unshare = (): void =>
    act('Could not stop sharing', async () => {
      await makePrivate(client, pin)
      const warnings = info.private_links === true ? parentWarnings(await searchFor(session, pin)) : []
      if (warnings.length === 0) toast({ text: 'No longer public. Copies that were already downloaded remain.' })
      return warnings
    })
  const subject = `${publishedName(pin) === undefined ? 'all' : 'the current version'} of “${
    nameTitle(session, titleOf(pin))
  }”`
  const stop = (
    <Button disabled={isBusy} onClick={unshare}>{isPart ? 'Stop sharing the folder' : 'Stop sharing'}</Button>
  )
  return (
    <section class="share-section">
      <h3>Public link</h3>
      <p class="muted">
        {publicCid === undefined
          ? `Lets anyone read ${subject}, also by its CID. Search engines and caches may keep copies.`
          : `Anyone can read ${subject}.`}
      </p>
      {publicCid !== undefined && canShare(info)
        ? <LinkCard url={shareLink(info, { ...item, cid: publicCid })}>{stop}</LinkCard>
        : <div>{publicCid === undefined ? <Button disabled={isBusy} onClick={share}>Make public</Button> : stop}</div>}
      {publicCid !== undefined && info.announce !== undefined && (
        <p class="muted">{aboutServer(session, announceSummary(info.announce))}</p>
      )}
    </section>
  )
}
