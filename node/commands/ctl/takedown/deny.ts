/** `pinswarm deny`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { takedownApi } from '../../../../src/api/definitions/takedown.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { asObject } from '../../../../src/base/encoding/go/json.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { note } from '../../../client/notes.ts'
import { command, type CtlContext, optional, toggle, UsageError } from '../command.ts'
import { supported } from '../editing.ts'
import { formatDate, table } from '../format/table.ts'
import { customersOf, linkLine, linksTo, listText, opens, placeLines, search, unsearchedProblems } from './search.ts'
import { resolveContent } from './target.ts'

const callsOf = ({ client, signal }: CtlContext) => clientOf(takedownApi, client, { signal })

async function list (context: CtlContext): Promise<void> {
  const denials = await toArray(supported(callsOf(context).denials(), 'deny content'))
  const rows = denials.toSorted((one, other) => other.deniedAt - one.deniedAt)
    .map(({ hashes: [hash = ''], deniedAt, reason }) => [hash, formatDate(deniedAt), reason])
  if (rows.length === 0) note(context, 'Nothing is denied.')
  await context.out.value(
    denials.map(takedownApi.denials.lines.encode),
    () => rows.length === 0 ? '' : [...table(['HASH', 'DENIED', 'REASON'], rows)].join('')
  )
}

/** Throws if there are problems, after the result has been printed. */
function failOn (unconfirmed: readonly string[], others: readonly string[] = []): void {
  const problems = unconfirmed.length === 0 ? others : [
    `${
      shortList(unconfirmed)
    } did not confirm the change. A server that is offline applies it when it returns, and one with pinswarm 0.7.0 or earlier needs an upgrade`,
    ...others
  ]
  if (problems.length > 0) throw new Error(problems.join('. Also, '))
}

async function denyAndSearch (context: CtlContext, cid: string, reason: string | undefined): Promise<void> {
  let denial = await callsOf(context).deny({ body: { cid, reason } })
  note(context, `Denied ${cid}. Gateways answer 410, and uploads that contain it are refused.`)
  const found = await search(context, cid, true)
  const { aliases, places, unsearched } = found
  if (aliases.length > denial.hashes.length) denial = await callsOf(context).deny({ body: { cid, aliases } })
  const links = (await linksTo(context, places)).filter((link) => places.some((place) => opens(link, place)))
  const customers = customersOf(places)
  await context.out.value(
    {
      cid,
      ...asObject(takedownApi.deny.response.encode(denial), 'denial'),
      pins: places.map((place) => ({ ...place, paths: [...place.paths] })),
      unsearched: unsearched.map((pin) => ({ ...pin })),
      links: links.map(({ id }) => id),
      customers: [...customers]
    },
    () =>
      listText('It is stored as:', placeLines(places)) + listText('Private links to it:', links.map(linkLine))
      + listText('Customers:', customers)
  )
  note(
    context,
    places.length > 0
      ? `Nothing was deleted. To delete it, run: ${context.sameMachine} erase ${cid}`
      : unsearched.length > 0
      ? 'No other pin has it.'
      : 'No pin has it.',
    'Backups keep the content. A file gets another CID if it is chunked differently or encrypted, and a folder if anything in it differs.'
  )
  failOn(denial.unconfirmed, unsearchedProblems(found))
}

export const deny = command({
  usage: '<CID|URL|NAME/PATH>',
  description:
    `Takes a file or folder down in the whole cluster. Gateways answer 410 for it, also through a private link, and archives omit it. Uploads that contain it, and pins of its CID, are refused. Nothing is deleted.

The command then searches all stored folders, and lists the versions, paths, links and customers that have it. \`erase\` deletes it there.

Only a hash of the CID is stored. Every machine can read the reason, and so can whoever uploads the content.

Needs admin rights. Exits with 1 if a folder could not be searched, or a server that may have a gateway has not confirmed.`,
  examples: [
    ['deny --reason "notice 17" https://example.org/name/photos/a.jpg', 'take down the file at a URL'],
    ['deny --list', 'list the denials'],
    ['deny --undo QmT78z…', 'lift a denial, by its CID or its hash']
  ],
  flags: {
    reason: optional('text', 'the reason, in up to 200 characters'),
    list: toggle('list the denials'),
    undo: toggle('lift the denial')
  },
  needsAdmin: () => true,
  run: async (context) => {
    const { args, flags, out } = context
    if (flags.list && args.length === 0) return await list(context)
    const [text, ...others] = args
    if (text === undefined || others.length > 0 || flags.list) {
      throw new UsageError('give either one CID, URL or NAME/PATH, or --list')
    }
    const cid = await resolveContent(context, text)
    if (!flags.undo) return await denyAndSearch(context, cid, flags.reason)
    const { unconfirmed } = await callsOf(context).denialLift({ cid })
    await out.value({ cid, unconfirmed: [...unconfirmed] }, () => `Lifted the denial of ${cid}.\n`)
    failOn(unconfirmed)
  }
})
