/** `ipfs-cluster-ctl version`. */
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { command } from '../command.ts'

export const version = command({
  description:
    'Shows the version of the contacted machine. For the version of this program, use --version without a command.',
  examples: [['version', 'show the version of the machine'], ['--version', 'show the version of this program']],
  run: async ({ client, out, signal }) => {
    await out.value(await client.version({ signal }), (value) => `${asText(value['version'], 'version')}\n`)
  }
})
