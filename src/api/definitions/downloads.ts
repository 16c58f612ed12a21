/** Routes with which a browser downloads content from a server. */
import { object, optional, text } from '../../base/encoding/json-codec.ts'
import { define, route } from './definition.ts'

export const downloadsApi = define({
  archive: route('GET', '/archive/:cid', ['read'], {
    query: { name: optional(text).about('the name of the archive and of the folder in it. The default is the CID') }
  }).about({
    summary: 'Download a directory as a ZIP archive',
    answers: {
      200: {
        description: 'an uncompressed archive, in which a symlink is a file that contains its target',
        headers: { 'Content-Disposition': 'the file name', 'X-Content-Type-Options': 'nosniff' },
        content: { 'application/zip': {} }
      }
    },
    failures: {
      400: 'the CID is invalid or not a directory',
      409: 'the directory has more than 65,535 entries, or a path longer than 1,024 characters',
      500: 'failed to read the content',
      504: 'the directory was not found within 20 s'
    }
  }),
  ticket: route('GET', '/tickets/:cid', ['read'], { response: object({ ticket: text }), noStore: true }).about({
    summary: 'Get a ticket with which a browser can load one CID without credentials',
    description:
      'Add `?ticket=` to `/ipfs/{cid}` or `/archive/{cid}`. The ticket ends after an hour, when the peer restarts, or when the credentials of this request become invalid.',
    returns: 'the ticket'
  })
})
