/** `ipfs-cluster-ctl ipfs gc`. */
import { absent } from '../../../../src/api/client/many.ts'
import type { GcPart } from '../../../../src/api/json/repo-gc.ts'
import { repoGcText } from '../../../../src/api/json/repo-gc.ts'
import { mapped } from '../../../../src/base/async/mapped.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { isPinswarm } from '../../cli/command.ts'
import { command, type CtlContext, toggle, UsageError } from '../command.ts'
import { explainUnsupported } from '../editing.ts'
import { formatRepoGc } from '../format/health.ts'
import { askToConfirm, hasTerminal } from '../lists/lists.ts'
import { nameOfPin } from '../lookup/removed-pins.ts'
import { jsonIndent } from '../output.ts'

/** Asks before the content of removed files is deleted. Throws if the user declines. */
async function confirmLoss (context: CtlContext, isLocal: boolean): Promise<void> {
  const { client, err, program, signal } = context
  // A Go peer cannot restore files.
  const removed =
    await toArray(mapped(client.removedPins({ signal }), (pin) => nameOfPin(pin) || asText(pin['cid'], 'cid'))).catch(
      absent
    ) ?? []
  if (removed.length === 0) return
  const titles = printable(shortList([...new Set(removed)]))
  const effect = isLocal ? 'can then be restored only if another machine has it' : 'can then no longer be restored'
  err(`This deletes what is left of ${plural(removed.length, 'removed item')}, which ${effect}: ${titles}\n`)
  err(`To see all of them, run: ${program} pin restore --list\n`)
  if (!await askToConfirm('Delete it?', context)) throw new UsageError('not confirmed, so nothing was deleted')
}

export const ipfsGc = command({
  description:
    `Deletes unpinned blocks from the IPFS node of every machine, one machine at a time, and lists them. Large repositories take a
long time. This also deletes the content of removed files, so pinswarm asks first on a terminal. The exit code is 1 if a machine refuses or fails.

A machine with kubo first waits up to 60 s for adds in progress. If they do not finish, it refuses and lists them. New adds
wait for the collection. Kubo's own garbage collection (\`ipfs repo gc\`, --enable-gc) does not wait for adds.`,
  examples: [['ipfs gc', 'run on all machines'], ['ipfs gc --local', 'run only on the contacted machine']],
  flags: {
    local: toggle('run only on the contacted machine'),
    yes: toggle('do not ask for confirmation', 'y'),
    force: toggle('do not protect adds that are still running; their content may be lost'),
    unclaimed: toggle('also delete the content that "ipfs unclaimed" lists; needs --local')
  },
  run: async (context) => {
    const { client, flags, out, program, signal } = context
    if (flags.unclaimed && !flags.local) {
      throw new UsageError('--unclaimed applies to one machine. Check its list with "ipfs unclaimed", and add --local')
    }
    if (isPinswarm(program) && hasTerminal() && !flags.yes) await confirmLoss(context, flags.local)
    if (flags.unclaimed) {
      await client.releaseUnclaimed({ force: flags.force, signal })
        .catch((error: unknown) => explainUnsupported(error, 'delete unclaimed content'))
    }
    const { gcPartsOf } = await import('../gc-parts.ts')
    const failed = new Set<string>()
    const parts = async function* (): AsyncGenerator<GcPart> {
      for await (
        const part of gcPartsOf(await client.repoGcBytes({ local: flags.local, force: flags.force, signal }))
      ) {
        if (part.error !== '' || part.keys.some(({ error }) => error !== undefined && error !== '')) {
          failed.add(part.peer)
        }
        yield part
      }
    }
    for await (const text of out.encoding === 'json' ? repoGcText(parts(), jsonIndent) : formatRepoGc(parts())) {
      await out.text(text)
    }
    if (failed.size > 0) {
      throw new Error(`garbage collection did not complete on ${[...failed].join(', ')}. See the errors above`)
    }
  }
})
