import { expect, it } from 'vitest'
import { relatedLinks } from '../../../../src/api/client/sharing/related-links.ts'
import type { LinkInfo } from '../../../../src/api/definitions/links.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'

const item = { cid: 'new', name: `${versionPrefix}docs`, path: 'content/archive' }
const linkTo = (id: string, target: Partial<LinkInfo>): LinkInfo => ({
  ...item,
  id,
  label: '',
  createdAt: 0,
  expired: false,
  ...target
})
const links = [
  linkTo('parent', { path: 'content' }),
  linkTo('sibling', { path: 'content/other' }),
  linkTo('older', { cid: 'old', path: 'content/taxes' }),
  linkTo('foreign', { cid: 'photos', name: 'photos', path: '' })
]
const relationsOf = (found: Parameters<typeof relatedLinks>[2]) =>
  relatedLinks(item, links, found).map(({ link, relation }) => `${link.id} ${relation}`)

it('doubts the links to other versions if the server cannot search links', () => {
  expect(relationsOf({ missing: [] })).toEqual(['parent parent', 'older undefined'])
})

it('doubts the links within the name that the server could not read', () => {
  expect(relationsOf({ missing: [], links: [], uncheckedLinks: ['older', 'foreign'] }))
    .toEqual(['parent parent', 'older undefined'])
})
