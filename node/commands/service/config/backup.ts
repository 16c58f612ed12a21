/** `config backup`: writes the recovery file of a server. */
import { resolve } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { readRecovery } from '../../../features/access/recovery/read-folder.ts'
import { decodeRecovery, encodeRecovery } from '../../../features/access/recovery/recovery-file.ts'
import { exists } from '../../../folder/setup.ts'
import { encryptionTo } from '../../../folders/disk/encryption.ts'
import { requireUnmixed } from '../../../folders/disk/key-files.ts'
import { writeDurable } from '../../../system/durable-write.ts'
import { wrapped } from '../../ctl/format/table.ts'
import { recipientsOf } from '../../recipients-flag.ts'
import { CommandError, doing, type ServiceContext } from '../context.ts'
import { loadConfig, localDocument } from '../folder-access.ts'
import { contentsText } from './recovery-report.ts'

export interface BackupFlags {
  readonly encryptTo: readonly string[]
  readonly force: boolean
}

const saving = 'saving the recovery file'

export async function configBackup (context: ServiceContext, file: string, flags: BackupFlags): Promise<void> {
  const { folder, environment, logger, out } = context
  const path = resolve(file)
  if (flags.encryptTo.length === 0) {
    throw new CommandError(saving, '--encrypt-to is required. To create a key, run: pinswarm keygen key.txt')
  }
  if (!flags.force && await exists(path)) throw new CommandError(saving, `${path} exists. To replace it, add --force`)
  await localDocument(folder, saving, 'Keep a copy of that file and of identity.json instead')
  const loaded = await loadConfig(context)
  await doing(saving, async () => {
    const encryption = await encryptionTo(flags.encryptTo.flatMap(recipientsOf))
    requireUnmixed(encryption.recipients)
    const plaintext = encodeRecovery(
      await readRecovery(folder, loaded, { environment, log: logger.forComponent('service') })
    )
    // A file that a restore would refuse must not replace an earlier one.
    const recovery = await decodeRecovery(plaintext)
    await writeDurable(path, await buffer(encryption.encrypt(Readable.from([plaintext]))), 0o600)
    out(wrapped(
      `Saved ${contentsText(recovery)} in ${path}.`,
      'Keep this file and the private age key away from this machine. Save it again after you change the machines, the settings, the jobs or the IPNS addresses.'
    ))
  })
}
