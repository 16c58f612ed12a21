/** The routes for private links. A tab forwards them to a server. */
import type { Infer } from '../../base/encoding/json-codec.ts'
import {
  boolean,
  checked,
  choice,
  cid,
  integer,
  listOf,
  optional,
  struct,
  text,
  time
} from '../../base/encoding/json-codec.ts'
import type { Relation } from '../../features/sharing/content-relation.ts'
import { define, route } from './definition.ts'

const linkFields = {
  id: text.about('identifies the link, but does not open it'),
  cid: cid.about('the pin'),
  name: text.about('the name of the pin'),
  path: text.about('the file or folder inside the pin; empty for all of it'),
  label: text,
  createdAt: time,
  expiresAt: optional(time),
  expired: boolean,
  creator: optional(struct({
    id: text.about('the peer ID of the server or tab'),
    name: text.about('the name that it had then'),
    token: optional(text).about('the name of the token that was used')
  })).about('omitted for upload tokens, and for links from releases up to 0.4.0')
}
const target = { cid: cid.about('a pin'), path: optional(text).about('a file or folder inside it') }
const unconfirmed = listOf(text).about('the names of the servers that have not confirmed the change')
const unchecked = integer.about('the number of shared pins that could not be searched for the content')

const hidden = struct({
  paths: listOf(text).about('up to 10 dotfiles and dot folders that a link opens'),
  isComplete: boolean.about('false if the search for them ended early')
})

export const maxTargets = 1000

export type LinkInfo = Infer<typeof linksApi.links.lines>
export type SharedParents = Infer<typeof linksApi.sharedParents.response>
export type NewLink = Infer<typeof linksApi.linkCreate.response>

export const linksApi = define({
  links: route('GET', '/sharing/links', ['read'], {
    query: { cid: optional(text).about('only list the links to this pin') },
    lines: struct(linkFields)
  }).about({ summary: 'List the private links', returns: 'the links that are not revoked, oldest first' }),
  linkCreate: route('POST', '/sharing/links', ['read', 'share'], {
    body: struct({
      ...target,
      label: optional(text).about('a note that tells links apart. Visitors do not see it'),
      expiresIn: optional(integer).about('the lifetime in seconds'),
      allowHidden: optional(boolean).about('create the link even if it opens, or may open, dotfiles')
    }),
    response: struct({
      ...linkFields,
      urlPath: text.about('the link without the address of a gateway. It contains the token, and is not stored'),
      url: optional(text).about('the whole link. Omitted if the server has no gateway'),
      unconfirmed,
      unchecked,
      hidden: optional(hidden),
      kubo: boolean.about('a member of the cluster uses kubo, which serves any CID that it stores')
    }),
    noStore: true
  }).about({
    summary: 'Create a private link',
    returns: 'the link',
    failures: {
      404: 'the CID is not pinned',
      409: 'the content is public or may have dotfiles, or this peer is not trusted'
    }
  }),
  linkRevoke: route('DELETE', '/sharing/links/:id', ['share'], { response: struct({ unconfirmed }) }).about({
    summary: 'Revoke a private link',
    returns: 'the servers that may still serve it',
    failures: { 404: 'there is no such link', 409: 'this peer is not trusted' }
  }),
  sharedParents: route('POST', '/sharing/parents', ['read'], {
    body: struct({
      targets: checked(listOf(struct(target)), ({ length }) => length <= maxTargets, `at most ${maxTargets} targets`),
      links: optional(boolean).about('also search the private links. Needs `link_search` in `GET /sharing`'),
      hidden: optional(boolean).about('search the targets for dotfiles instead')
    }),
    maxBody: 1_000_000,
    response: struct({
      parents: listOf(struct({ target: integer.about('its index in the request'), cid, name: text })),
      missing: listOf(integer).about('the indexes of the targets whose path does not exist'),
      unchecked,
      links: optional(listOf(struct({
        target: integer,
        id: text,
        relation: choice<Relation>(['same', 'parent', 'inside', 'overlap']).about(
          'the link opens the `same` content, a `parent` folder, an entry `inside` the target, or some of its files'
        )
      }))).about('the valid private links that open content of a target, under any path or name'),
      uncheckedLinks: optional(listOf(text)).about('the IDs of the links that could not be compared with all targets'),
      hidden: optional(listOf(hidden)).about('for each target that is pinned and exists')
    })
  }).about({
    summary: 'Find the shared pins that make content public, and the private links that open it',
    returns: 'one shared pin for each target that is public'
  })
})
