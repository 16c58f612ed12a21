/** Links to a shared website, or says why its host does not serve it. */
import type { JSX } from 'preact'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { siteOf } from '../../../../src/api/client/sharing/share-links.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import { capitalized } from '../../format.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import { Notice, useLoaded, valueOf } from '../../ui/index.ts'

export function SiteNotice (
  { session, name }: { readonly session: Session, readonly name: string }
): JSX.Element | null {
  const [loaded] = useLoaded(
    session,
    'sharing',
    // A tab would get the settings of one server, which need not be the one that serves the site.
    async (signal) =>
      session.mode === 'tab'
        ? undefined
        : await unlessNotFound(clientOf(sharingApi, session.client.json, { signal }).sharing())
  )
  const site = loaded.kind === 'loaded' ? siteOf(name, valueOf(loaded)) : undefined
  if (site === undefined) return null
  return (
    <Notice tone={site.isServed === false ? 'warning' : 'note'}>
      <p>
        {site.problem !== undefined && `${capitalized(site.problem)}. `}
        <a href={site.url} target="_blank" rel="noreferrer">Open {site.url}</a>
      </p>
    </Notice>
  )
}
