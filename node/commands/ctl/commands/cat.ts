/** `ipfs-cluster-ctl cat`. */
import type { Target } from '../../../client/named-pins.ts'
import { targetSource } from '../../../client/target-source.ts'
import type { Decrypt } from '../../../folders/disk/encryption.ts'
import { backupFlags, readingBackup } from '../backup/backup-flags.ts'
import { command, type CtlContext, UsageError } from '../command.ts'
import { ciphertextWarning, decryptFlags, requireDecryptFlags, useIdentityFlag } from '../decrypt-flags.ts'
import { searchTimeout, timeoutOf } from '../flags/duration.ts'
import { namesNote, resolveReadable } from '../lookup/resolve.ts'
import { explainUnreadable } from '../lookup/unavailable.ts'

/**
 * Writes a file to stdout. `argument` is the target as the user typed it. If the target is not a file, the error
 * message ends with `remedy`.
 */
export async function printFile (
  context: CtlContext,
  target: Target,
  { argument, remedy, timeout, decrypt }: {
    readonly argument: string,
    readonly remedy: string,
    readonly timeout: number | undefined,
    readonly decrypt: Decrypt | undefined
  }
): Promise<void> {
  const { path, pin } = target
  const explain = async (error: unknown) => await explainUnreadable(context, 'cat', error, target, argument)
  const node = await targetSource(context, target).node(path, { signal: context.signal, timeout }).catch(explain)
  if (node.kind !== 'file') {
    throw new UsageError(`${pin === undefined ? path : argument} is a ${node.kind}, not a file. ${remedy}`)
  }
  try {
    for await (const chunk of decrypt?.(node.content, argument) ?? node.content) await context.out.bytes(chunk)
  } catch (error) {
    await explain(error)
  }
}

const catFlags = { ...decryptFlags, searchTimeout, ...backupFlags } as const

export const cat = command({
  usage: '<NAME|CID>[/path]…',
  description: `Prints the contents of files in the cluster or in a backup, in the given order.

An encrypted name, and a pin with files from one, needs --identity or --ciphertext. A damaged file is printed up to the damage, so check the exit code.`,
  notes: namesNote,
  examples: [
    ['cat notes.txt', 'print a file'],
    ['cat QmZ5Ya…/docs/readme.md', 'print a file inside a directory'],
    ['cat docs@3d/plan.txt', 'print a file from the newest kept version that is at least three days old'],
    ['cat bafy… | tar x', 'pipe a file to another program'],
    ['cat --identity key.txt taxes/2026.txt', 'decrypt a file'],
    ['cat --backup /mnt/usb/cluster notes.txt', 'print a file from a backup']
  ],
  flags: catFlags,
  ...readingBackup<typeof catFlags>(async (context) => {
    const { args, flags } = context
    const decrypt = (await useIdentityFlag(context))?.decrypt
    const options = { timeout: timeoutOf(flags), remedy: 'Use the get command' }
    const targets = await resolveReadable(context, args.length === 0 ? [''] : args)
    for (const target of targets) requireDecryptFlags(flags, target)
    for (const [at, target] of targets.entries()) {
      await printFile(context, target, {
        ...options,
        argument: args[at] ?? '',
        decrypt: decrypt ?? ciphertextWarning(context, target)
      })
    }
  })
})
