/** Routes that deny content, find it in stored folders, and list the erasures that are not complete. */
import {
  boolean,
  checked,
  choice,
  cid,
  integer,
  listOf,
  optional,
  peerId,
  struct,
  text,
  time
} from '../../base/encoding/json-codec.ts'
import { erasureReasons } from '../../model/pin/editing.ts'
import { define, route } from './definition.ts'

const maxReasonLength = 200

const unconfirmed = listOf(text).about('the servers that may have a gateway, and have not confirmed the change')
const denial = {
  hashes: listOf(text).about('the hash of the CID as in a denylist, and those of the other CIDs of the file'),
  reason: text,
  deniedAt: time
}
const pins = listOf(cid)
const maxBody = 2 ** 20
const notTrusted = { 409: 'this peer is not trusted' }

export const takedownApi = define({
  denials: route('GET', '/denials', ['read'], { lines: struct(denial), noStore: true }).about({
    summary: 'List the content that is denied in the whole cluster',
    returns: 'the denials'
  }),
  deny: route('POST', '/denials', ['admin'], {
    needs: 'admin',
    body: struct({
      cid,
      aliases: optional(checked(listOf(cid), ({ length }) => length <= 8, 'must have at most 8 CIDs'))
        .about('other CIDs of the same file, as `POST /pinset/containing` reports them'),
      reason: optional(checked(
        text,
        (line) => line.length <= maxReasonLength && !/[\p{Cc}\p{Cs}]/u.test(line),
        `must be one line of at most ${maxReasonLength} characters`
      )).about('every machine can read it, and so can whoever uploads the content')
    }),
    response: struct({ ...denial, unconfirmed })
  }).about({
    summary: 'Deny a file or folder in the whole cluster',
    description: 'No gateway serves it, and uploads that contain it are refused. Nothing is deleted.',
    returns: 'the denial, which is in force on this server',
    body: 'the CID, and the reason',
    failures: { 400: 'invalid CID or reason', ...notTrusted }
  }),
  denialLift: route('DELETE', '/denials/:cid', ['admin'], { needs: 'admin', response: struct({ unconfirmed }) }).about({
    summary: 'Lift a denial, given its CID or its hash',
    returns: 'the denial is lifted on this server',
    failures: { 404: 'the content is not denied', ...notTrusted }
  }),
  findContent: route('POST', '/pinset/containing', ['admin'], {
    body: struct({
      cid,
      reencode: optional(boolean).about('also search for the CIDs that `add` and `publish` give the file')
    }),
    lines: struct({
      aliases: optional(listOf(cid)).about('in the first line: the CID, and the other CIDs of the same file'),
      searched: optional(integer).about('the number of pins that have been searched'),
      pin: optional(struct({ cid, name: text, removed: boolean })).about('a pin with `paths` or `error`'),
      paths: optional(listOf(text)).about('up to 1,000 paths from the root of the pin'),
      error: optional(text).about('the reason why the pin could not be searched')
    })
  }).about({
    summary: 'Search all pins, including the removed ones, for a file or folder',
    description: 'It reads every stored folder. The response starts at once, and has empty lines while it waits.',
    returns: 'the matches, and the progress',
    body: 'the CID',
    failures: { 400: 'invalid CID' }
  }),
  filesOnlyIn: route('POST', '/pinset/difference', ['admin'], {
    body: struct({ pins, kept: pins, content: cid.about('a file or folder to leave out') }),
    maxBody,
    lines: struct({ cid: cid.about('the first pin that has the file'), path: text })
  }).about({
    summary: 'List the files that some pins have, and others lack',
    description: 'The response starts at once, and has empty lines while it waits.',
    returns: 'the files',
    body: 'the pins whose files to list, and those whose files to leave out',
    failures: { 400: 'invalid CID' }
  }),
  erasures: route('GET', '/pinset/erasures', ['admin'], {
    noStore: true,
    lines: struct({
      cid,
      peer: peerId,
      name: text,
      reason: choice(erasureReasons),
      message: text.about('the cause and the remedy'),
      requestedAt: time,
      open: boolean.about('true while this server repeats the request')
    })
  }).about({
    summary: 'List the erasures that this server has requested, and that have left content on a machine',
    returns: 'one line for each CID and machine'
  })
})
