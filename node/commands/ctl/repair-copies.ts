/** The last step of a command that uploads content: it repairs the damaged copies of that content in kubo. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { editingApi, maxRepaired } from '../../../src/api/definitions/editing.ts'
import { isRouteUnavailable } from '../../../src/api/errors.ts'
import { formatCount } from '../../../src/base/encoding/counts.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { machineName } from '../../../src/cluster/members/machine-name.ts'
import { type CtlContext, DamageError } from './command.ts'
import { withProgress } from './progress/with-progress.ts'

/** Throws DamageError if a copy of these pins stays damaged. */
export async function repairCopies (
  { client, signal, err }: Pick<CtlContext, 'client' | 'signal' | 'err'>,
  cids: readonly string[]
): Promise<void> {
  const api = clientOf(editingApi, client, { signal })
  const failures = new Map<string, string>()
  try {
    await withProgress({ err }, async (progress) => {
      for (let at = 0; at < cids.length; at += maxRepaired) {
        for await (const step of api.repairCopies({ body: { cids: cids.slice(at, at + maxRepaired) } })) {
          const machine = printable(machineName(step.peer, step.name))
          if (step.state === 'scanning') {
            progress.update(`Repairing the copy on ${machine}: kubo has scanned ${formatCount(step.scanned)} blocks`)
          } else if (step.state === 'repaired') progress.warn(`Replaced the corrupt blocks on ${machine}.`)
          else failures.set(step.peer, `the copy on ${machine} is still damaged: ${step.error ?? ''} on that machine`)
        }
      }
    })
  } catch (error) {
    if (!isRouteUnavailable(error)) throw error
  }
  if (failures.size > 0) throw new DamageError([...failures.values()].join('; '))
}
