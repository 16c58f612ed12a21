/** `ipfs-cluster-service secret rotate | finish`: changes the cluster secret without disconnecting peers. */
import { randomBytes } from 'node:crypto'
import { configText } from '../../../../src/config/encode.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { isRotating, secretOf, withNewSecret, withoutPreviousSecrets } from '../../../../src/config/rotation.ts'
import { writeAtomic } from '../../../system/files.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { localDocument } from '../folder-access.ts'
import { promptSecret } from '../init.ts'

export interface RotateFlags {
  readonly customSecret?: boolean
}

const changing = 'changing the cluster secret'

/** Reads service.json. Throws if the secret comes from a remote source or an environment variable instead. */
async function ownDocument ({ folder, environment }: ServiceContext): Promise<JsonObject> {
  const document = await localDocument(folder, changing, 'Change cluster.secret and cluster.previous_secrets there')
  const name = ['CLUSTER_SECRET', 'CLUSTER_PREVIOUSSECRETS'].find((each) => (environment[each] ?? '') !== '')
  if (name !== undefined) {
    throw new CommandError(
      changing,
      `${name} is set and overrides service.json. To rotate, set CLUSTER_SECRET to the new secret and CLUSTER_PREVIOUSSECRETS to the old one. Once every machine has the new secret, unset CLUSTER_PREVIOUSSECRETS`
    )
  }
  return document
}

const save = async ({ folder }: ServiceContext, document: JsonObject): Promise<void> => {
  await doing('saving configuration', async () => {
    await writeAtomic(folder.config, configText(document), 0o600)
  })
}

export async function rotate (context: ServiceContext, { customSecret }: RotateFlags): Promise<void> {
  const document = await ownDocument(context)
  const next = customSecret === true ? await promptSecret(context) : randomBytes(32).toString('hex')
  if (next.toLowerCase() === secretOf(document).toLowerCase()) {
    context.err('This server already has that secret. Nothing was changed.\n')
    return
  }
  await save(context, await doing(changing, () => withNewSecret(document, next)))
  if (customSecret !== true) context.out(`${next}\n`)
  const { program = 'ipfs-cluster-service' } = context
  context.err(
    `Saved the new secret in ${context.folder.config}, and kept the old one. Restart pinswarm${
      customSecret === true
        ? ''
        : `, then give the new secret to every other member:\n  ${program} secret rotate -s`
    }\nOnce all machines that stay have it, run on each: ${program} secret finish\n`
  )
}

export async function finish (context: ServiceContext): Promise<void> {
  const document = await ownDocument(context)
  if (!isRotating(document)) {
    context.err('There is no old secret to remove. Nothing was changed.\n')
    return
  }
  await save(context, withoutPreviousSecrets(document))
  context.err('Removed the old secret. Restart pinswarm.\n')
}
