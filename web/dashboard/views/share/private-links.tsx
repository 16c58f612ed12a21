/** The part of the Share dialog that creates, lists and revokes private links. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import type { RelatedLink } from '../../../../src/api/client/sharing/related-links.ts'
import { creatorText, privateLinkNotes, revocationNotes } from '../../../../src/api/client/sharing/share-links.ts'
import { type LinkInfo, linksApi, type NewLink } from '../../../../src/api/definitions/links.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { fileKey, innerPath, publishedName, type Shareable, titleOf } from '../../../../src/features/sharing/titles.ts'
import { nameTitle } from '../../format.ts'
import { Select } from '../../ui/field.tsx'
import { Button, Field, formatTime } from '../../ui/index.ts'
import { unlessHidden } from './hidden-files.ts'
import { LinkCard } from './link-card.tsx'
import type { ShareSectionProps } from './state.ts'

/** The expiry choices for a private link, as pairs of a lifetime in hours and a label. */
const lifetimes = [
  ['1', 'In 1 hour'],
  ['24', 'In 1 day'],
  ['168', 'In 7 days'],
  ['720', 'In 30 days'],
  ['', 'Never']
] as const

const detailsOf = ({ link, relation }: RelatedLink, item: Shareable): string =>
  [
    ...fileKey(link) === fileKey(item) && innerPath(link) === innerPath(item) ? [] : [`Opens ${titleOf(link)}`],
    ...relation === undefined ? ['May have this content'] : relation === 'overlap' ? ['Has some of these files'] : [],
    ...link.cid === item.cid || publishedName(link) === undefined ? [] : [`Version ${versionId(link)}`],
    link.expiresAt === undefined
      ? 'Never expires'
      : `${link.expired ? 'Expired' : 'Expires'} ${formatTime(link.expiresAt)}`,
    ...link.creator === undefined ? [] : [`By ${creatorText(link)}`]
  ].join(' · ')

export function PrivateLinks (
  { session, item, info, related, publicCid, isBusy, act }: ShareSectionProps
): JSX.Element | null {
  const [label, setLabel] = useState('')
  const [hours, setHours] = useState<string>('168')
  const [created, setCreated] = useState<NewLink>()
  const calls = clientOf(linksApi, session.client.json)
  const canCreate = info.private_links === true && info.url !== '' && !info.serves_all && publicCid === undefined
  if (!canCreate && related.length === 0) return null

  const create = (event: Event): void => {
    event.preventDefault()
    act('Could not create the link', async () => {
      const body = { ...item, label, expiresIn: Number(hours) * 3600 || undefined }
      const link = await unlessHidden(async (allowHidden) => await calls.linkCreate({ body: { ...body, allowHidden } }))
      if (link === undefined) return []
      setCreated(link)
      setLabel('')
      return privateLinkNotes(info, link)
    })
  }
  const revoke = ({ id }: LinkInfo): void =>
    act('Could not revoke the link', async () => {
      const { unconfirmed } = await calls.linkRevoke({ id })
      if (id === created?.id) setCreated(undefined)
      return revocationNotes(unconfirmed)
    })
  return (
    <section class="share-section">
      <h3>Private links</h3>
      {canCreate && created !== undefined && (
        <>
          <p class="muted" role="status">Copy or scan this link now. It cannot be shown again.</p>
          <LinkCard url={created.url ?? info.url + created.urlPath}>
            <Button onClick={() => setCreated(undefined)}>Another link</Button>
          </LinkCard>
        </>
      )}
      {canCreate && created === undefined && (
        <>
          <p class="muted">
            The link opens all of “{nameTitle(session, titleOf(item))}”, and nothing else, until it expires or you
            revoke it.
            {session.account === undefined && ' The cluster’s members can read it without a link.'}
            {publishedName(item) !== undefined
              && ' It does not show later changes. This version is kept for as long as the link is valid.'}
          </p>
          <form class="share-form" onSubmit={create}>
            <Field label="Who is it for?" placeholder="Optional" value={label} onInput={setLabel} />
            <Select label="Expires" value={hours} options={lifetimes} onChange={setHours} />
            <Button tone="primary" type="submit" disabled={isBusy}>Create private link</Button>
          </form>
        </>
      )}
      {related.length > 0 && (
        <ul class="share-links" aria-label="Private links">
          {related.toReversed().map(({ link, relation }) => (
            <li key={link.id}>
              <div>
                <bdi>{link.label || `Created ${formatTime(link.createdAt)}`}</bdi>
                <p class="field-note">{detailsOf({ link, relation }, item)}</p>
              </div>
              <Button disabled={isBusy} onClick={() => revoke(link)}>{link.expired ? 'Remove' : 'Revoke'}</Button>
            </li>
          ))}
        </ul>
      )}
    </section>
  )
}
