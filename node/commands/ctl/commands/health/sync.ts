/** `ipfs-cluster-ctl health sync`. */
import { formatCount } from '../../../../../src/base/encoding/counts.ts'
import { command, toggle } from '../../command.ts'
import { formatSync } from '../../format/health.ts'
import { wrapped } from '../../format/table.ts'

const afterGivingUp = 'The changes that had arrived now take effect, even if only the lost machine has their content. '
  + 'Check "pinswarm status", and bring back an earlier version of an unavailable name with "pinswarm name rollback". '
  + 'The missing changes may have ended links, so also check "pinswarm share" and "pinswarm share --links".'

export const healthSync = command({
  description:
    `Shows how far the contacted machine has synchronized its pinset: how many of the known changes (DAG blocks) are merged,
how many are being fetched, how many ancestors of merged changes are missing, and how many files are pending in IPFS.

If a machine died before the others had fetched its last changes, those stay missing. After a minute, the servers publish again.
But repair only adds copies, no drain completes, old versions stay, and some removals and edits are refused. Use --give-up if that machine will not return. The other servers follow within minutes. Files that the
missing changes added or removed keep their earlier state.

--give-up also ends the alert pinset_lost of the contacted machine. Files then expire, and old versions are removed, as its
pinset says.`,
  examples: [
    ['health sync', 'check whether the machine is up to date'],
    ['--enc json health sync', 'print JSON'],
    ['health sync --give-up', 'continue without the changes of a lost machine']
  ],
  flags: { giveUp: toggle('stop waiting for the changes that no machine supplies') },
  run: async ({ client, flags, out, err, signal }) => {
    if (flags.giveUp) {
      const result = await client.giveUpMissing({ signal })
      const [changes, wasLost] = [Number(result['changes']), result['lost'] === true]
      if (changes > 0) {
        err(wrapped(`Gave up the missing changes. There were at least ${formatCount(changes)}. ${afterGivingUp}`))
      }
      if (wasLost) err('Gave up the changes that the pinset had lost. Expiry and retention apply again.\n')
      if (changes === 0 && !wasLost) {
        throw new Error(
          'nothing was given up, because no change is missing, or it has been missing for less than half a minute'
        )
      }
    }
    await out.value(await client.sync({ signal }), formatSync)
  }
})
