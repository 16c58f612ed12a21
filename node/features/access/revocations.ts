/**
 * Replicates the end of this server's tokens and invitations among the withdrawals. If its folder is restored from an
 * older copy, the other servers send those records back, and it ends the credentials again.
 */
import { Mutex } from '../../../src/base/async/mutex.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { errorText, type Startable } from '../../../src/base/component.ts'
import type { PeerContext } from '../../../src/cluster/components.ts'
import type { Folder } from '../../folder/folder.ts'
import { fingerprintOf, takeRevocations } from '../../folder/revocations.ts'
import { removeToken, tokensOf } from '../../folder/tokens.ts'
import type { Issuer } from '../../invitations/issuer.ts'

const prefix = 'revoked:'
/** The time in ms between two searches for new notes. */
const interval = 2000

export function replicatedRevocations (
  peer: Pick<PeerContext, 'withdrawals' | 'clock' | 'log'>,
  folder: Folder,
  issuer: Pick<Issuer, 'endRevoked'>
): Startable {
  const { withdrawals, withdrawals: { records }, log } = peer
  const [tasks, mutex, tokens] = [new TaskGroup(peer, 'warn'), new Mutex(), tokensOf(folder, log)]
  /** The fingerprints that have not been compared with the credentials of this server. */
  const unapplied = new Set<string>()

  async function apply (fingerprint: string): Promise<void> {
    const [id = ''] = fingerprint.split('-')
    const token = await tokens.find(id)
    if (token !== undefined && fingerprintOf(id, token.hash) === fingerprint) await removeToken(folder, id)
    await issuer.endRevoked(fingerprint)
    unapplied.delete(fingerprint)
  }
  const update = async (): Promise<void> =>
    await mutex.run(async () => {
      for (const fingerprint of unapplied) await apply(fingerprint)
      await takeRevocations(folder, async (fingerprints) => {
        const targets = fingerprints.map((each) => prefix + each)
        await withdrawals.withdraw(targets.filter((target) => records.get(target) === undefined))
        await records.save()
      })
    })
  const take = (target: string): boolean =>
    target.startsWith(prefix) && Boolean(unapplied.add(target.slice(prefix.length)))

  return {
    start: async () => {
      for (const { target } of records.all()) take(target)
      records.listen((target) => {
        if (take(target)) tasks.spawn('applying a revocation', update)
      })
      await update().catch((error: unknown) => log.warn('failed to apply the revocations:', errorText(error)))
      tasks.repeat('replicating revocations', interval, update)
    },
    stop: async () => {
      // `stop` waits for this last run, which stores the pending notes.
      tasks.spawn('replicating revocations', update)
      await tasks.stop()
    }
  }
}
