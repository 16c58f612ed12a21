/** `config restore`: sets up a server from its recovery file. */
import { createReadStream } from 'node:fs'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { DecryptionError } from '../../../../src/content/encryption/cipher.ts'
import { afterTheft } from '../../../features/access/recovery/after-theft.ts'
import {
  configOf,
  decodeRecovery,
  maxRecoveryBytes,
  type Recovery
} from '../../../features/access/recovery/recovery-file.ts'
import { requireVacant, writeRecovery } from '../../../features/access/recovery/write-folder.ts'
import { createFolder } from '../../../folder/folder.ts'
import { decryptionWith } from '../../../folders/disk/encryption.ts'
import { formatDate, wrapped } from '../../ctl/format/table.ts'
import { isYes, nextLine } from '../../prompt.ts'
import { CommandError, doing, type ServiceContext } from '../context.ts'
import { withLock } from '../folder-access.ts'
import { restoreReport } from './recovery-report.ts'

export interface RestoreFlags {
  readonly identity: readonly string[]
  readonly stolen: boolean
  readonly notStolen: boolean
}

const restoring = 'restoring the server'
/** Matches the environment variables that would put a stolen secret in the place of its replacement. */
const overriding = /^CLUSTER_(?:ID|MEMBERLISTKEY|\w*PRIVATEKEY|\w+_BASICAUTHCREDENTIALS)$/

const remedies: Record<DecryptionError['reason'], string> = {
  damaged: 'Use another copy',
  other_key: 'Check --identity',
  not_age: 'Give the file that `pinswarm config backup` wrote'
}

async function readFile (path: string, keyFiles: readonly string[]): Promise<Recovery> {
  const { decrypt } = await decryptionWith(keyFiles)
  const chunks: Uint8Array[] = []
  let size = 0
  try {
    for await (const chunk of decrypt(createReadStream(path), path)) {
      chunks.push(chunk)
      if ((size += chunk.length) > maxRecoveryBytes) break
    }
  } catch (error) {
    const cause = error instanceof Error ? error.cause : undefined
    throw cause instanceof DecryptionError ? new Error(`${cause.message}. ${remedies[cause.reason]}`, { cause }) : error
  }
  return await decodeRecovery(Buffer.concat(chunks))
}

/** Has no default answer, because a wrong "no" would leave the cluster to the thief. */
async function askIfStolen (context: ServiceContext, saved: Recovery): Promise<boolean> {
  const name = printable(configOf(saved).cluster.peername)
  context.err(wrapped(
    `This is the recovery file of ${name}, saved on ${formatDate(saved.savedAt)}.`,
    'Answer y if someone else may have that machine or its disk, or if it may ever run again. The restored server then gets new keys.'
  ))
  for (let tries = 0; tries < 3; tries++) {
    context.err(`Was ${name} stolen? [y/n]: `)
    const line = await nextLine(context)
    if (line === undefined) break
    if (isYes(line) || /^\s*no?\s*$/i.test(line)) return isYes(line)
  }
  context.err('\n')
  throw new Error('nothing was changed, because the question got no answer. In a script, pass --stolen or --not-stolen')
}

/** Returns the exit code, which is 1 if a stolen machine remains to be revoked. */
export async function configRestore (context: ServiceContext, path: string, flags: RestoreFlags): Promise<number> {
  const { folder, environment, logger, out } = context
  if (flags.identity.length === 0) throw new CommandError(restoring, '--identity is required. Give the age key file')
  if (flags.stolen && flags.notStolen) throw new CommandError(restoring, 'give either --stolen or --not-stolen')
  return await doing(restoring, async () => {
    await requireVacant(folder)
    const saved = await readFile(path, flags.identity)
    const isStolen = flags.stolen || (!flags.notStolen && await askIfStolen(context, saved))
    const variable = Object.keys(environment).find((name) => overriding.test(name) && environment[name] !== '')
    if (isStolen && variable !== undefined) {
      throw new Error(
        `${variable} would override the new keys. Unset it, including in any service unit or Compose file`
      )
    }
    const restored = isStolen ? await afterTheft(saved, Date.now()) : saved
    await createFolder(folder)
    await withLock(folder, async () => await writeRecovery(folder, restored, logger.forComponent('service')))
    out(restoreReport(context, saved, restored))
    return isStolen && restored.managerKey === undefined ? 1 : 0
  })
}
