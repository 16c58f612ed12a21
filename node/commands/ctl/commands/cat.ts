/** `ipfs-cluster-ctl cat`. */
import { nodeOf } from '../../../../src/api/client/content.ts'
import { command, UsageError } from '../command.ts'
import { parseTargets } from '../ids.ts'
import { duration } from '../pin-options.ts'

export const searchTimeout = duration('how long the peer searches for the content, such as 90s or 5m (default: 20s)')
export const timeoutOf = (flags: { readonly searchTimeout: number }): number | undefined =>
  flags.searchTimeout === 0 ? undefined : flags.searchTimeout

export const cat = command({
  usage: '<CID|path>…',
  description: 'Prints the contents of files in the cluster, in the given order.',
  examples: [
    ['cat QmT78z…', 'print a file'],
    ['cat QmZ5Ya…/docs/readme.md', 'print a file inside a directory'],
    ['cat bafy… | tar x', 'pipe a file to another program']
  ],
  flags: { searchTimeout },
  run: async ({ client, args, flags, out, signal }) => {
    for (const target of parseTargets(args)) {
      const node = await nodeOf(await client.content(target, { signal, timeout: timeoutOf(flags) }))
      if (node.kind !== 'file') {
        throw new UsageError(`${target} is a ${node.kind}, not a file. Use the get command`)
      }
      for await (const chunk of node.content) await out.bytes(chunk)
    }
  }
})
