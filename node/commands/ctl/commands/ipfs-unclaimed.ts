/** `ipfs-cluster-ctl ipfs unclaimed`. */
import { editingApi } from '../../../../src/api/definitions/editing.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { command } from '../command.ts'
import { supported } from '../editing.ts'
import { humanBytes } from '../format/humanize.ts'
import { wrapped } from '../format/table.ts'

export const ipfsUnclaimed = command({
  description:
    `Lists the roots of the unclaimed content in the embedded store of the contacted machine, with their sizes. Content is
unclaimed if its disk is newer than the machine's records, as after a restore, and no file has claimed it since. It is never
deleted automatically.

Keep a root with "pin add". Delete the rest with "ipfs gc --local --unclaimed".`,
  examples: [['ipfs unclaimed', 'list the roots']],
  flags: {},
  run: async ({ client, out, err, signal }) => {
    let count = 0
    for await (const line of supported(client.unclaimed({ signal }), 'list unclaimed content')) {
      const { cid, size, complete } = editingApi.unclaimed.lines.decode(line, 'root')
      count++
      await out.value(line, () => `${cid} | ${humanBytes(size)}${complete ? '' : ' | incomplete'}\n`)
    }
    if (out.encoding !== 'text') return
    err(wrapped(
      count === 0
        ? 'This machine has no unclaimed content.'
        : `${plural(count, 'root')}. Keep one with "pin add CID", or delete all with "ipfs gc --local --unclaimed".`
    ))
  }
})
