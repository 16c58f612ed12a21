/** `ipfs-cluster-ctl pin accept-loss`. */
import { editingApi } from '../../../../../src/api/definitions/editing.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { machineName } from '../../../../../src/cluster/members/machine-name.ts'
import { command, toggle, UsageError } from '../../command.ts'
import { supported } from '../../editing.ts'
import { wrapped } from '../../format/table.ts'
import { resolveCids } from '../../lookup/resolve.ts'

export const pinAcceptLoss = command({
  usage: '<NAME|CID>',
  description:
    `Gives up the blocks of a file that no machine can supply, and lists the affected paths. The rest of the file is kept, and
garbage collection and erasure work again. The file stays in the status pin_error until its content is added again.

The next collection deletes the blocks that only the lost ones linked to. This cannot be undone. The command applies to
the embedded store of every online server, and is refused while a server that should store the file is offline. Only
pinswarm accepts a NAME, which selects the current version, or NAME@VERSION.`,
  examples: [['pin accept-loss QmT78z…', 'accept the loss that "ipfs gc" has named']],
  flags: { force: toggle('accept the loss although an offline server may still have the blocks') },
  run: async (context) => {
    const { client, args, flags: { force }, out, err, signal } = context
    const [cid] = args.length === 1
      ? await resolveCids({ ...context, needsId: true }, args, ({ current }) => [current])
      : []
    if (cid === undefined) throw new UsageError('give the CID of one file')
    const [accepted, failed] = [new Set<string>(), new Set<string>()]
    for await (const line of supported(client.acceptLoss(cid, { force, signal }), 'accept a loss')) {
      const { peer, name, paths, error } = editingApi.acceptLoss.lines.decode(line, 'result')
      const machine = machineName(peer, name)
      if (error === undefined) accepted.add(machine)
      else {
        failed.add(machine)
        err(`${printable(`${machine}: ${error}`)}\n`)
      }
      await out.value(line, () => paths.map((path) => `${printable(`${machine} | lost | ${path}`)}\n`).join(''))
    }
    if (failed.size > 0) throw new Error(`the loss was not accepted on ${[...failed].join(', ')}. See the errors above`)
    if (out.encoding !== 'text') return
    await out.text(wrapped(
      accepted.size === 0
        ? 'Nothing to accept: no block of this file is damaged, or stops garbage collection.'
        : 'Accepted the loss of these paths, with everything below them. The rest of the file is kept.'
    ))
  }
})
