/** Supplies an `Announcer` with the files and folders inside the public pins that this peer holds. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { readHashed } from '../../content/ipfs/dag/check-dag.ts'
import { entriesBelow } from '../../content/ipfs/dag/entry-walk.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import { Announcer, type AnnouncerComponents } from './announcer.ts'
import type { PublicContent, Serve } from './public-content.ts'

export interface EntryAnnouncerComponents extends Omit<AnnouncerComponents, 'candidates' | 'holds'> {
  readonly content: Pick<PublicContent, 'roots' | 'holds' | 'holdsInside' | 'onIndexedPin'>
  readonly connector: Pick<IpfsConnector, 'blockGetLocal'>
}

/**
 * Creates the announcer of entries. It has its own list and rounds, so that many entries do not delay the roots. Without
 * `serve`, it announces nothing, and empties the list of an earlier run.
 */
export function entryAnnouncer (
  { content, connector, ...components }: EntryAnnouncerComponents,
  serve: Serve | undefined
): Announcer {
  const entriesOf = (root: CID, options: AbortOptions): AsyncIterable<readonly CID[]> =>
    entriesBelow(root, async (cid) => {
      const bytes = await readHashed(connector, cid, options)
      return bytes instanceof Error ? undefined : bytes
    })
  const announcer = new Announcer({
    ...components,
    async *candidates (options) {
      if (serve === undefined) return
      for await (const roots of content.roots(serve, options)) {
        for (const root of roots) if (await content.holds(root, serve, options)) yield* entriesOf(root, options)
      }
    },
    holds: async (cid, options) =>
      serve !== undefined && await content.holdsInside(cid, serve, options) && !await content.holds(cid, serve, options)
  }, 'entry')
  if (serve !== undefined) {
    content.onIndexedPin(async (pin, options) => {
      for await (const entries of entriesOf(pin, options)) for (const cid of entries) announcer.changed(cid)
    })
  }
  return announcer
}
