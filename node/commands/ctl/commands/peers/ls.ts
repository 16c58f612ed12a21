/** `ipfs-cluster-ctl peers ls`. */
import { command, isForPerson, toggle } from '../../command.ts'
import { formatPeer } from '../../format/peer.ts'
import { allFlag } from '../../format/shortlist.ts'

export const peersLs = command({
  description:
    'On a terminal, pinswarm shows a table of all machines and their roles, including those that are offline. A cluster of more than 60 machines gets a summary, and the machines that need attention.\n\nOtherwise, queries and lists all machines. A machine that does not respond within 15 seconds is listed with an error.',
  examples: [
    ['peers ls', 'list the machines'],
    ['peers ls --all', 'list every machine of a large cluster'],
    ['peers ls --long', 'list the machines with their IDs and addresses'],
    ['--enc json peers ls', 'print one JSON object per machine']
  ],
  flags: { ...allFlag, long: toggle('show IDs and addresses, even on a terminal') },
  run: async (context) => {
    const { client, flags, out, signal } = context
    if (
      !flags.long && isForPerson(context) && await (await import('../../summary.ts')).printMachines(context, flags.all)
    ) return
    await out.values(client.peers({ signal }), formatPeer)
  }
})
