/** The routes that only a tab has. They serve the dashboard, and may change in any release. */
import { define, isTrue, route } from '../../src/api/definitions/definition.ts'
import { cid, optional, struct, text } from '../../src/base/encoding/json-codec.ts'

export const tabApi = define({
  waitingFiles: route('GET', '/tab/waiting', ['read'], {
    query: { all: isTrue.about('`true`: also ask the servers about the files that they have confirmed earlier') },
    lines: struct({
      cid,
      name: text,
      error: optional(text).about('why the cluster has not taken the file'),
      errorCode: optional(text)
    })
  }).about({ summary: 'List the files that this browser stores, and of which no server has confirmed a copy' }),
  tabRename: route('POST', '/tab/name', ['admin'], { body: struct({ name: text }) })
    .about({ summary: 'Change the name under which the other machines show this browser' })
})
