/** The warning of a full disk, on every page. */
import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import type { FullDisk } from '../disks.ts'
import { fullDisks, fullText } from '../disks.ts'
import { hrefOf } from '../route.ts'
import { membersOf } from '../session/members.ts'
import type { Session } from '../session/session.ts'
import { Icon, LinkButton, useLoaded } from '../ui/index.ts'

/** Room is a metric, which has no event, in ms. */
const askEvery = 30_000
/** After pins have come or gone, which they do in crowds. */
const askAfter = 3_000

async function ask (session: Session, signal: AbortSignal): Promise<readonly FullDisk[]> {
  const members = membersOf(session)
  await Promise.all([members.known(), members.selfKnown()])
  const [metrics, storage] = await Promise.all([
    session.client.metrics('freespace', { signal }),
    // Go's peers have no such answer.
    session.mode === 'tab' ? undefined : session.client.storage({ signal }).catch(() => undefined)
  ])
  return fullDisks(metrics, members.all, storage === undefined ? undefined : { id: members.self, storage })
}

export function FullDisks ({ session }: { readonly session: Session }): JSX.Element | null {
  const [disks, reload] = useLoaded(session, 'disks', async (signal) => await ask(session, signal), ['member:changed'])
  useEffect(() => {
    const timer = setInterval(() => {
      if (document.visibilityState === 'visible') reload()
    }, askEvery)
    let soon: ReturnType<typeof setTimeout> | undefined
    const unsubscribe = session.live.subscribe(['status:changed', 'pin:removed'], () => {
      soon ??= setTimeout(() => {
        soon = undefined
        reload()
      }, askAfter)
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
