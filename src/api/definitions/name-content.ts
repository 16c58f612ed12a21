/** Routes that download the content published under a name. Only servers have them. */
import { checked, cid, optional, struct, text } from '../../base/encoding/json-codec.ts'
import { carType, rawType } from '../http/media-types.ts'
import { blockList } from './backup.ts'
import { download } from './content.ts'
import { define, route, type RouteDoc } from './definition.ts'

const query = { version: optional(cid).about('read this version instead of the current one') }

const positions = checked(
  text,
  (links) => /^(?:\d{1,7}(?:\.\d{1,7}){0,127})?$/.test(links),
  'give at most 128 numbers, such as 0.12'
)
  .about('the positions, from 0, of the links that lead from the content to a block, separated by dots')

const described = (summary: string): RouteDoc => ({
  ...download,
  summary,
  path: {},
  failures: {
    ...download.failures,
    404: 'the name, the version or the path does not exist',
    409: 'a later release has written the name'
  }
})

export const nameContentApi = define({
  nameContent: route('GET', '/names/:name/content', ['read'], { query })
    .about(described('Download the content of a name')),
  nameContentPath: route('GET', '/names/:name/content/:path{.+}', ['read'], { query })
    .about(described('Download a file or folder inside the content of a name')),
  nameBlock: route('GET', '/names/:name/block', ['read'], {
    query: {
      ...query,
      links: optional(positions)
    }
  }).about({
    summary: 'Download one block of the content of a name, without naming its CID',
    answers: { 200: { description: 'the block', content: { [rawType]: {} } } },
    failures: {
      400: 'invalid name or positions',
      404: 'the name, the version or a link does not exist',
      409: 'a later release has written the name',
      500: 'no peer supplied a block in time'
    }
  }),
  nameBlocks: route('POST', '/names/:name/blocks', ['read'], {
    query,
    body: struct({ links: blockList(positions) }),
    maxBody: 2 ** 18
  }).about({
    summary: 'Download those of several blocks of a name that are available at once',
    description: 'The response ends when no block has arrived for 2 seconds.',
    body: 'the blocks',
    answers: { 200: { description: 'the blocks, in any order', content: { [carType]: {} } } },
    failures: { 400: 'invalid name or body', 404: 'the name or the version does not exist' }
  })
})
