/** What the list shows instead of rows. It claims that there are none only if the peer knows that. */
import type { JSX } from 'preact'
import { unfiltered } from '../../pin-list/criteria.ts'
import type { PinList } from '../../pin-list/pin-list.ts'
import { hrefOf } from '../../route.ts'
import { mayChange } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { Button, Empty, LinkButton, Loading, useChanges } from '../../ui/index.ts'
import { changeCriteria } from './filters.tsx'

export function NoPins ({ session, list }: { readonly session: Session, readonly list: PinList }): JSX.Element {
  const { state } = useChanges(list.inventory.watch)
  // A tab that has received nothing cannot tell an empty cluster from a slow one, so it relies on a server's inventory.
  const hasReceived = list.table.length > 0 || list.position !== undefined || list.account !== undefined
  if (!hasReceived && state.kind === 'loading') return <Loading text="Loading files…" />
  if (
    !hasReceived && state.kind === 'loaded'
    && (state.inventory.files > 0 || state.inventory.caveats.includes('syncing'))
  ) {
    return <Loading text="Receiving the list of files from the cluster…" />
  }
  if (state.kind === 'loaded' && state.inventory.caveats.includes('pinset_lost')) {
    return (
      <Empty icon="warning" title="The list of files has lost changes">
        For the remedy, run “pinswarm health replication”.
      </Empty>
    )
  }
  const isCertain = hasReceived || session.mode !== 'tab' || state.kind === 'loaded'
  const add = mayChange(session) && <LinkButton tone="primary" icon="add" href={hrefOf('add')}>Add files</LinkButton>
  return (
    <Empty icon="folder" title={isCertain ? 'No files yet' : 'No files received yet'} action={add || undefined}>
      {!isCertain && 'If the cluster has files, they will appear once this browser has synchronized with it. '}
      {mayChange(session)
        ? `Drop files or folders anywhere on this page.${
          session.account ? '' : ' Every member of the cluster can see them.'
        }`
        : 'Files that others add will appear here.'}
    </Empty>
  )
}

export function NoMatches ({ list }: { readonly list: PinList }): JSX.Element {
  const { criteria: { filter, search }, listing: { counts } } = list
  if (filter !== '' && !list.isCounted) return <Loading text="Checking the copies…" />
  return (
    <Empty
      icon="search"
      title={list.hasMore ? 'No matches among the loaded files' : 'No matching files'}
      action={<Button onClick={() => changeCriteria(list, unfiltered)}>Show all files</Button>}
    >
      {filter !== '' && counts.unknown > 0 ? 'Some files could not be checked, and are not listed here. ' : undefined}
      {search.trim() !== '' && list.position === undefined
        && 'This search does not look into folders. To find a file in one, choose “Search inside folders”.'}
    </Empty>
  )
}
