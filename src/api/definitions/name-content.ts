/** Routes that download the content published under a name. Only servers have them. */
import { cid, optional } from '../../base/encoding/json-codec.ts'
import { download } from './content.ts'
import { define, route, type RouteDoc } from './definition.ts'

const query = { version: optional(cid).about('read this version instead of the current one') }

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
    .about(described('Download a file or folder inside the content of a name'))
})
