/** Routes with which the user of an upload token sees their own usage, and whether their files are safe. */
import { boolean, choice, cid, int64, integer, optional, struct, text, time } from '../../base/encoding/json-codec.ts'
import { fileStates } from '../../features/repair/reconciler/assessment.ts'
import { define, route } from './definition.ts'

const noAccount = { 400: 'the caller has no upload token' }

export const accountApi = define({
  account: route('GET', '/account', ['publish'], {
    response: struct({
      owner: text,
      prefix: text.about('the start of all names that the token can use'),
      names: integer,
      versions: integer,
      bytes: int64.about('the bytes that count against the quota. A later version counts only its difference'),
      maxBytes: int64.about('the quota of the account, or else that of this token'),
      maxEntries: optional(integer).about('the maximum number of files and folders in one version'),
      suspended: optional(boolean).about('true if the account can only read and remove its files'),
      requiresEncryption: optional(boolean).about('true if this token can publish only encrypted versions'),
      canShare: optional(boolean).about('true if this token has the scope share'),
      today: struct({
        uploads: integer,
        maxUploads: integer,
        bytes: int64.about('the bytes of the uploads that have ended, including failed ones'),
        maxBytes: int64,
        resetsAt: time
      })
    }),
    noStore: true
  }).about({
    summary: 'Get the usage, the quota and the daily limits of an upload token',
    returns: "the account of the token's owner",
    failures: noAccount
  }),
  accountErase: route('POST', '/account/erase', ['publish']).about({
    summary: 'Ask the server to erase the removed files of an upload token',
    description: 'The requests of all accounts run together, at most once a day. The response is always the same.',
    returns: 'the request is stored',
    failures: { 400: 'the caller has no upload token' }
  }),
  accountFiles: route('GET', '/account/files', ['publish'], {
    query: {
      name: optional(text).about('check only this name'),
      version: optional(cid).about('check this version of `name` instead of the current one')
    },
    lines: struct({ name: text, version: cid, state: choice(fileStates) }),
    noStore: true
  }).about({
    summary: 'Check whether the names of an upload token have enough copies',
    description: 'The holders are asked for each request. The response names no machine.',
    returns: 'the state of each name. A current version is safe only if all versions of its name are',
    failures: {
      400: 'the caller has no upload token, or `version` is given without `name`',
      404: 'the name or the version does not exist'
    }
  })
})
