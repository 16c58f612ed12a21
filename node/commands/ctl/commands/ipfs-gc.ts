/** `ipfs-cluster-ctl ipfs gc`. */
import type { GcPart } from '../../../../src/api/json/repo-gc.ts'
import { repoGcText } from '../../../../src/api/json/repo-gc.ts'
import { command, toggle, UsageError } from '../command.ts'
import { explainUnsupported } from '../editing.ts'
import { formatRepoGc } from '../format/health.ts'
import { jsonIndent } from '../output.ts'

export const ipfsGc = command({
  description:
    `Deletes unpinned blocks from the IPFS node of every machine, one machine at a time, and lists them. Large repositories take a
long time. This also empties the bin of removed files. The exit code is 1 if a machine refuses or fails.

A machine with kubo first waits up to 60 s for adds in progress. If they do not finish, it refuses and lists them. New adds
wait for the collection. Kubo's own garbage collection (\`ipfs repo gc\`, --enable-gc) does not wait for adds.`,
  examples: [['ipfs gc', 'run on all machines'], ['ipfs gc --local', 'run only on the contacted machine']],
  flags: {
    local: toggle('run only on the contacted machine'),
    force: toggle('do not protect adds that are still running; their content may be lost'),
    unclaimed: toggle('also delete the content that "ipfs unclaimed" lists; needs --local')
  },
  run: async ({ client, flags, out, signal }) => {
    if (flags.unclaimed && !flags.local) {
      throw new UsageError('--unclaimed applies to one machine. Check its list with "ipfs unclaimed", and add --local')
    }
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
