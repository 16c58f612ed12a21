/** `ipfs-cluster-ctl cat`. */
import { nodeOf } from '../../../../src/api/client/content.ts'
import { command, repeated, UsageError } from '../command.ts'
import type { Decrypt } from '../encryption.ts'
import { explainMissing, namesNote, resolveReadable } from '../names/resolve.ts'
import { duration } from '../pin-options.ts'

export const searchTimeout = duration('how long the peer searches for the content, such as 90s or 5m (default: 20s)')
export const timeoutOf = (flags: { readonly searchTimeout: number }): number | undefined =>
  flags.searchTimeout === 0 ? undefined : flags.searchTimeout

export const identity = repeated('file', 'decrypt with the age keys in this file; can be repeated', 'i')
export const decryptionOf = async (flags: { readonly identity: readonly string[] }): Promise<Decrypt | undefined> =>
  flags.identity.length === 0 ? undefined : await (await import('../encryption.ts')).decryptionWith(flags.identity)

export const cat = command({
  usage: '<NAME|CID>[/path]…',
  description: 'Prints the contents of files in the cluster, in the given order.',
  notes: namesNote,
  examples: [
    ['cat notes.txt', 'print a file'],
    ['cat QmZ5Ya…/docs/readme.md', 'print a file inside a directory'],
    ['cat bafy… | tar x', 'pipe a file to another program']
  ],
  flags: { identity, searchTimeout },
  run: async (context) => {
    const { client, args, flags, out, signal } = context
    const decrypt = await decryptionOf(flags)
    const targets = await resolveReadable(context, args.length === 0 ? [''] : args)
    for (const [at, { path, pin, reader = client }] of targets.entries()) {
      const response = await reader.content(path, { signal, timeout: timeoutOf(flags) })
        .catch((error: unknown) => explainMissing(error, { path, pin }, args[at]))
      const node = await nodeOf(response)
      if (node.kind !== 'file') {
        throw new UsageError(
          `${pin === undefined ? path : args[at]} is a ${node.kind}, not a file. Use the get command`
        )
      }
      for await (const chunk of decrypt?.(node.content, args[at] ?? path) ?? node.content) await out.bytes(chunk)
    }
  }
})
