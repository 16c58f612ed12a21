/** The full-disk warning shown in every view. */
import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import type { FullDisk } from '../disks.ts'
import { fullDisks, fullText } from '../disks.ts'
import { hrefOf } from '../route.ts'
import { membersOf } from '../session/members.ts'
import type { Session } from '../session/session.ts'
import { Icon, LinkButton, useLoaded } from '../ui/index.ts'

/** Polling interval in ms. Polling is needed because changes in free space emit no events. */
const pollInterval = 30_000
/** Delay in ms before refreshing after a pin change, because changes tend to come in bursts. */
const refreshDelay = 3_000

async function get (session: Session, signal: AbortSignal): Promise<readonly FullDisk[]> {
  const members = membersOf(session)
  await Promise.all([members.known(), members.selfKnown()])
  const [metrics, storage] = await Promise.all([
    session.client.metrics('freespace', { signal }),
    // Ignore a failed storage request, because Go peers have no storage endpoint.
    session.mode === 'tab' ? undefined : session.client.storage({ signal }).catch(() => undefined)
  ])
  return fullDisks(metrics, members.all, storage === undefined ? undefined : { id: members.self, storage })
}

export function FullDisks ({ session }: { readonly session: Session }): JSX.Element | null {
  const [disks, reload] = useLoaded(session, 'disks', async (signal) => await get(session, signal), ['member:changed'])
  useEffect(() => {
    const timer = setInterval(() => {
      if (document.visibilityState === 'visible') reload()
    }, pollInterval)
    let soon: ReturnType<typeof setTimeout> | undefined
    const unsubscribe = session.live.subscribe(['status:changed', 'pin:removed'], () => {
      soon ??= setTimeout(() => {
        soon = undefined
        reload()
      }, refreshDelay)
    })
    return () => {
      clearInterval(timer)
      clearTimeout(soon)
      unsubscribe()
    }
  }, [session, reload])
  if (disks.kind !== 'loaded' || disks.value.length === 0) return null
  return (
    <div class="banner full" role="status">
      <Icon name="warning" />
      <p>{fullText(disks.value)}</p>
      <LinkButton href={hrefOf('peers')}>Show peers</LinkButton>
    </div>
  )
}
