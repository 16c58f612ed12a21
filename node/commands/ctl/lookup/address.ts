/** Finds the URL of a published name that is shared publicly, and the reasons why that URL may not work. */
import { linkNotes, shareLink, siteOf } from '../../../../src/api/client/sharing/share-links.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'

export interface Address {
  readonly url?: string | undefined
  readonly notes: readonly string[]
}

const noGateway =
  'warning: this machine has no gateway. Unless another one serves the name, run: pinswarm share --gateway on'

/** Returns the URL of a site and the notes about it, or undefined if the name is not a site. */
export function siteAddress (name: string | undefined, info: SharingInfo | undefined): Address | undefined {
  const site = siteOf(name ?? '', info)
  return site && { url: site.url, notes: site.problem === undefined ? [] : [`warning: ${site.problem}`] }
}

/**
 * Returns the URL of a shared version, with notes for the user. `info` holds the sharing settings of the contacted
 * peer, and is undefined if the token may not read them.
 */
export function addressOf ({ name, content }: NameVersion, info: SharingInfo | undefined): Address {
  const site = siteAddress(name, info)
  if (site !== undefined) return site
  if (info === undefined) return { notes: [`Every gateway serves it at /name/${encodeURIComponent(name)}`] }
  if (info.url === '') return { notes: [noGateway] }
  return { url: shareLink(info, { cid: content, name: versionPrefix + name }), notes: linkNotes(info) }
}
