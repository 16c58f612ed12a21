/** `ipfs-cluster-ctl rewards page`. */
import { readFile } from 'node:fs/promises'
import { text as readAll } from 'node:stream/consumers'
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { rewardsApi } from '../../../../../src/api/definitions/rewards.ts'
import { decodeJoinLink, encodeJoinFragment, type JoinLink } from '../../../../../src/network/join/join-link.ts'
import { isLocal } from '../../../../../src/network/transport/addresses.ts'
import { StepError } from '../../../cli/flags.ts'
import { command, text, UsageError } from '../../command.ts'
import { renderPage } from './render.ts'

const secretWarning = `Warning: this page contains the invitation, and the invitation reveals the cluster secret.
If you publish the page, all content and all payout addresses become public: anyone can join and read them.
Deleting the page does not undo that. Only a new cluster secret does.
`

async function invitationIn (file: string): Promise<JoinLink> {
  if (file.startsWith('eyJ')) {
    throw new UsageError('--invitation takes a file, or - for stdin, not the invitation itself')
  }
  try {
    const link = decodeJoinLink(file === '-' ? await readAll(process.stdin) : await readFile(file, 'utf8'), true)
    if (link === undefined || link.addresses.length === 0) throw new Error('it contains no address')
    if (link.invitation?.expiresAt !== undefined) {
      throw new Error('it expires, and has a use limit. Create one for the page with `pinswarm invite --public`')
    }
    return link
  } catch (cause) {
    throw new StepError('reading the invitation', cause)
  }
}

export const page = command({
  description:
    `Prints a web page that the community can publish: the terms, what one TB earned last month, the stored and offered capacity, and the commands to join. It is one HTML file without scripts, and contains no payout address. Run the command again to update its figures.

The page contains the invitation only with --invitation. The invitation reveals the cluster secret, so publishing it makes all content and all payout addresses public. Admission stays manual either way.`,
  examples: [
    ['rewards page --contact admin@example.org > index.html', 'let applicants ask for the invitation'],
    ['rewards page --invitation invitation.txt > index.html', 'let anyone join']
  ],
  flags: {
    title: text('text', 'the heading of the page'),
    contact: text('text', 'whom applicants contact: an email address, a URL or a name'),
    packageUrl: text('url', 'where applicants download the pinswarm package'),
    invitation: text('file', 'include the invitation from this output of `pinswarm invite --public`; - means stdin')
  },
  run: async ({ client, flags, out, err, signal }) => {
    if (!/^(?:https?:\/\/\S+)?$/.test(flags.packageUrl)) throw new UsageError('--package-url must be an HTTP(S) URL')
    const link = flags.invitation === '' ? undefined : await invitationIn(flags.invitation)
    const summary = await clientOf(rewardsApi, client, { signal }).rewardsSummary()
    if (link !== undefined && (link.payer !== summary.payer || link.clusterName !== summary.clusterName)) {
      throw new UsageError('the invitation is not for this community. Create one with `pinswarm invite --public`')
    }
    const invitation = link === undefined ? '' : encodeJoinFragment({ ...link, role: 'reader' }).replace('join=', '')
    const hasSecret = link?.secret !== undefined || link?.invitation !== undefined
    await out.bytes(Buffer.from(renderPage(summary, { ...flags, invitation, hasSecret })))
    if (hasSecret) err(secretWarning)
    if (link?.addresses.every(isLocal) === true) {
      err('The invitation has only private addresses. Set cluster.announce_multiaddress, and invite again.\n')
    }
  }
})
