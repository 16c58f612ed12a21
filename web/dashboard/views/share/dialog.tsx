/** The dialog that turns the gateway on, and manages the private and public links of a file. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { relatedLinks, unsearchedNotes } from '../../../../src/api/client/sharing/related-links.ts'
import {
  canShare,
  exposureNotes,
  gatewayAudience,
  gatewayContent,
  linkNotes
} from '../../../../src/api/client/sharing/share-links.ts'
import { isLoopbackUrl, urlReach } from '../../../../src/api/client/url-reach.ts'
import { gatewayApi } from '../../../../src/api/definitions/gateway.ts'
import { hasStatus } from '../../../../src/api/errors.ts'
import { errorText } from '../../../../src/base/component.ts'
import { type Shareable, titleOf } from '../../../../src/features/sharing/titles.ts'
import { nameTitle } from '../../format.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, Dialog, Failure, Loading, Notice, useLoaded, valueOf } from '../../ui/index.ts'
import { PrivateLinks } from './private-links.tsx'
import { PublicLink } from './public-link.tsx'
import { aboutServer, loadShareState, parentWarnings, searchFor, type ShareSectionProps } from './state.ts'
import '../../styles/share.css'

/** Time in ms between updates of the announcement status, and between attempts to reach a server. */
const refreshInterval = 3000

interface ShareDialogProps {
  readonly session: Session
  readonly item: Shareable
  /** Called after each change. */
  readonly onChange: () => void
  readonly onClose: () => void
}

/** Shows a failure. A tab's own message says why it reaches no server, whereas `Failure` would blame a proxy or this peer. */
const ShareFailure = (
  { session, what, error }: { readonly session: Session, readonly what: string, readonly error: unknown }
): JSX.Element =>
  session.mode === 'tab' && hasStatus(error, 503)
    ? <Notice tone="error">{what}: {errorText(error)}</Notice>
    : <Failure what={what} error={error} />

/** Says how to get a gateway. Only the dashboard of a server can turn one on. */
function GatewayOfTab ({ info: { url } }: ShareSectionProps): JSX.Element | null {
  if (url !== '') return null
  return (
    <p>
      Links need a gateway that other devices can reach, and none was found. To turn it on, choose Share in the
      dashboard of a server with a current pinswarm, or run <code>pinswarm share --gateway on</code>{' '}
      there. If it is already on, set <code>gateway.url</code> in service.json to its address.
    </p>
  )
}

/** Says that links do not open on the internet. A loopback address has its own warning. */
const LinkReach = ({ info: { url } }: ShareSectionProps): JSX.Element | null =>
  url !== '' && !isLoopbackUrl(url) && urlReach(url) !== 'internet'
    ? <p class="muted">Links open only in the network of {new URL(url).hostname}, where the gateway runs.</p>
    : null

function GatewayOffer ({ session, info, offer, isBusy, act }: ShareSectionProps): JSX.Element | null {
  if (offer === undefined) {
    if (canShare(info)) return null
    if (session.account !== undefined) return <p>This service does not offer links at the moment.</p>
    return <p>This machine has no gateway. To turn it on here, upgrade its pinswarm.</p>
  }
  if (offer.enabled) {
    return (
      <p>
        The gateway has no address for links. Set <code>gateway.url</code> in service.json.
      </p>
    )
  }
  const { summary, titles } = gatewayContent(offer)
  const enable = (): void =>
    act('Could not turn on the gateway', async () => {
      await asAdmin(session, async ({ json }) => await clientOf(gatewayApi, json).gatewayEnable())
      return []
    })
  return (
    <section class="share-section">
      <p>{gatewayAudience(offer)}</p>
      <p>{summary}</p>
      {titles.length > 0 && (
        <ul class="share-titles" aria-label="Files that become public" tabIndex={0}>
          {titles.map((title, at) => (
            <li key={at}>
              <bdi>{title}</bdi>
            </li>
          ))}
        </ul>
      )}
      <div>
        <Button tone="primary" busy={isBusy} onClick={enable}>Turn on the gateway</Button>
      </div>
    </section>
  )
}

export function ShareDialog ({ session, item, onChange, onClose }: ShareDialogProps): JSX.Element {
  const [loaded, reload] = useLoaded(
    session,
    titleOf(item),
    async (signal) => await loadShareState(session, item, signal)
  )
  const [isBusy, setBusy] = useState(false)
  const [failure, setFailure] = useState<{ readonly what: string, readonly error: unknown }>()
  const [warnings, setWarnings] = useState<readonly string[]>([])
  const state = valueOf(loaded)
  const isPublic = state?.publicCid !== undefined
  const canSearch = state?.info.private_links === true && (!isPublic || state.links.length > 0)
  const [searched] = useLoaded(
    session,
    `${canSearch} ${isPublic} ${titleOf(item)}`,
    async (signal) => canSearch ? await searchFor(session, item, { info: state.info, signal }) : undefined
  )
  const found = valueOf(searched)
  const isAnnouncing = isPublic && state.info.announce !== undefined
  // No event tells a tab that a server has finished starting, or that one has joined the tabs which it reaches.
  const refreshes = isAnnouncing || (loaded.kind === 'failed' && hasStatus(loaded.error, 503))
  useEffect(() => {
    const timer = refreshes ? setInterval(reload, refreshInterval) : undefined
    return () => clearInterval(timer)
  }, [refreshes, reload])
  // In a tab, a change of the pin may arrive after the server has confirmed it.
  useEffect(() =>
    session.live.subscribe(['pin:added'], (event) => {
      if (event.type === 'pin:added' && event.data.cid.toString() === item.cid) reload()
    }), [session, item.cid, reload])
  const act: ShareSectionProps['act'] = (what, work) => {
    setBusy(true)
    setFailure(undefined)
    setWarnings([])
    void work().then(setWarnings, (error: unknown) => setFailure({ what, error })).finally(() => {
      setBusy(false)
      reload()
      onChange()
    })
  }
  const props = state && { ...state, session, item, related: relatedLinks(item, state.links, found), isBusy, act }
  const parents = found === undefined || isPublic ? [] : [...parentWarnings(found), ...unsearchedNotes(found)]
  const notes = state === undefined ? [] : isPublic ? linkNotes(state.info) : exposureNotes(state.info)
  return (
    <Dialog title={`Share “${nameTitle(session, titleOf(item))}”`} onClose={onClose}>
      {loaded.kind === 'loading' && <Loading text="Loading…" />}
      {loaded.kind === 'failed' && (
        <>
          <ShareFailure session={session} what="Could not load the links" error={loaded.error} />
          <div>
            <Button onClick={reload}>Try again</Button>
          </div>
        </>
      )}
      {loaded.kind === 'loaded' && state === undefined && (
        <p>To manage share links, open the dashboard of a machine that has a current pinswarm installed.</p>
      )}
      {failure !== undefined && <ShareFailure session={session} {...failure} />}
      {[...new Set([...warnings, ...parents, ...notes])].map((note) => (
        <Notice key={note} tone="warning">{aboutServer(session, note)}</Notice>
      ))}
      {props !== undefined && (
        <>
          {session.mode === 'tab' ? <GatewayOfTab {...props} /> : <GatewayOffer {...props} />}
          <LinkReach {...props} />
          <PrivateLinks {...props} />
          <PublicLink {...props} />
        </>
      )}
    </Dialog>
  )
}
