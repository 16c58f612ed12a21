/** `unshare` and `name unshare`. */
import { nameCalls } from '../../../../../src/api/client/names.ts'
import { hasStatus } from '../../../../../src/api/errors.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { idOfToken, shortId, tokenIn } from '../../../../../src/features/sharing/private-links/token.ts'
import { shareableOf } from '../../../../../src/features/sharing/titles.ts'
import { command, type CtlContext, repeated, toggle, UsageError } from '../../command.ts'
import { requireName } from '../../lookup/requests.ts'
import { namesNote, withoutPrefix } from '../../lookup/resolve.ts'
import { endSharing } from './end-sharing.ts'
import { detachKeys } from './ipns.ts'
import { printNotes, targetsOf } from './targets.ts'

/**
 * Returns the ID of a private link, given its ID or URL. The ID is derived locally from the token in the URL, so the
 * token is never sent to the peer.
 */
async function idOf (link: string): Promise<string> {
  const token = tokenIn(link)
  if (token !== undefined) return shortId(await idOfToken(token))
  if (/^[\da-f]{12}$/.test(link)) return link
  throw new UsageError('--link takes a private link, or an ID from `share --links`')
}

export const unshare = command({
  usage: '<NAME|CID|LINK>…',
  notes: namesNote,
  description:
    `Stops sharing files, and revokes their private links. The members of the cluster can still read them. With NAME/path, revokes the links to that path and to
everything below it, and the links to the same content at other paths of that name, such as those from before a move. With a private link, revokes only that link.

Connected machines stop serving the content within seconds, and end running downloads. Copies that others have already
made remain. If another shared file or private link still opens the content, or a server that may have a gateway is out of reach, the command
names it, and exits with 1. A link of another name that opens only some of the files gets a warning.

The end of a public link is final: servers that are offline apply it when they return, and only another share lifts it.`,
  examples: [
    ['unshare photos', 'end all links to a file'],
    ['unshare --link 3f9c2a7b01de', 'revoke one private link']
  ],
  flags: {
    link: repeated('ID', 'revoke this private link. `share --links` lists the IDs'),
    ipns: toggle('only detach the IPNS key of a name or an address. The key stays on the server. Needs admin rights')
  },
  needsAdmin: ({ ipns }) => ipns,
  run: async (context) => {
    const { args, flags } = context
    if (flags.ipns) {
      if (args.length === 0 || flags.link.length > 0) throw new UsageError('--ipns takes only names and IPNS addresses')
      return await detachKeys(context, args)
    }
    const isLink = (text: string): boolean => tokenIn(text) !== undefined
    const ids = await Promise.all([...flags.link, ...args.filter(isLink)].map(idOf))
    if (args.length + ids.length === 0) {
      throw new UsageError('give the name or CID of a shared file. `share` lists them')
    }
    await endSharing(context, await targetsOf(context, args.filter((text) => !isLink(text))), ids)
  }
})

/**
 * Ends the public link of a published name, without checking for other links to its content. Used if the token lacks
 * the `read` scope, which that check requires.
 */
async function unshareUnchecked (context: CtlContext, name: string): Promise<void> {
  const { client, out, signal } = context
  const changed = (await nameCalls(client).unshare(name, { signal })).length > 0
  await out.value({ changed }, () => `${printable(name)} ${changed ? 'no longer has a' : 'had no'} public link\n`)
  printNotes(context, [
    'warning: this token lacks the scope read, so private links and other public files were not checked. They may still open the content.'
  ])
}

export const nameUnshare = command({
  usage: '<NAME>',
  minArguments: 1,
  description:
    `Ends the public link of a name, and revokes the private links to all of its versions, as \`unshare\` does.

With a token that lacks the scope read, it ends only the public link, and prints a warning.`,
  examples: [['name unshare site:example.com', 'take a website offline']],
  run: async (context) => {
    const [name = ''] = context.args
    const state = await requireName(context, name).catch((error: unknown) => {
      if (hasStatus(error, 403)) return undefined
      throw error
    })
    if (state === undefined) await unshareUnchecked(context, withoutPrefix(name))
    else await endSharing(context, [shareableOf(state.current)])
  }
})
