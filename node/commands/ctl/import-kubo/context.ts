/** The options of `import-kubo`, and its connection to kubo. */
import { lacksUnit, readSize } from '../../../../src/base/input/size.ts'
import { authSecretError } from '../../../../src/content/ipfs/kubo/auth.ts'
import type { PinOptions } from '../../../../src/model/pin/pin.ts'
import { type CommandContext, type Flag, optional, text, toggle, UsageError, withDefault } from '../command.ts'
import { pinFlags } from '../flags/pin-options.ts'
import { withProgress } from '../progress/with-progress.ts'
import { ImportRun } from './import-run.ts'
import { type KuboAccess, KuboSource } from './kubo-source.ts'

export const secretVariable = 'KUBO_API_AUTH'

const storageLimit: Flag<number | undefined> = {
  names: [],
  value: 'size',
  help: "the storage limit of the embedded store, such as 500GB (default: kubo's Datastore.StorageMax)",
  initial: undefined,
  read: (given) => {
    const size = readSize(given)
    if (size === undefined || size === 0 || lacksUnit(given)) {
      throw new UsageError('--storage-limit must be a size, such as 500GB')
    }
    return size
  }
}

/** The flags that apply only when the pins are added to a cluster. */
export const clusterFlags = {
  api: text(
    'address',
    `kubo's API, as a URL, HOST:PORT, a multiaddr or the path of a Unix socket (default: that of the repository in $IPFS_PATH or ~/.ipfs, or else port 5001)`
  ),
  share: toggle('make every pin of kubo, and its MFS, public'),
  copies: pinFlags.copies,
  mfsName: optional(
    'name',
    "the name for kubo's MFS (default: that of an earlier import, or else kubo-mfs- and the end of kubo's ID)"
  ),
  noMfs: toggle("leave out kubo's MFS; the exit code is then 1, unless the MFS is empty"),
  keysExported: toggle('confirm that you have copied or exported the IPNS keys of kubo that you need'),
  dryRun: toggle('read kubo, report what would be copied and what would not, and change nothing')
} as const

/** The flags that apply only when a server switches to the embedded store. */
export const storeFlags = {
  prepare: toggle("copy the pins of this server's kubo into a new embedded store, while the server runs"),
  switch: toggle('copy the remaining pins of the stopped server, and configure it for the embedded store'),
  storageLimit,
  store: withDefault('helia', text('folder', 'the folder of the embedded store'))
} as const

export const importFlags = {
  ...clusterFlags,
  ...storeFlags,
  force: toggle(
    "skip the check of the free space, and let kubo's MFS replace any version of its name. With --switch, also switch if some pins are incomplete"
  )
} as const

export type ImportContext = CommandContext<typeof importFlags>

/** Returns the replication factors for new pins, which are the cluster's defaults without `--copies`. */
export const copiesOf = ({ flags: { copies } }: ImportContext): Partial<PinOptions> =>
  copies === undefined ? {} : { replicationFactorMin: copies[0], replicationFactorMax: copies[1] }

/** Runs `use` with a connection to kubo, and shows its progress. */
export async function withKubo (
  context: ImportContext,
  access: KuboAccess,
  use: (run: ImportRun) => Promise<void>
): Promise<void> {
  const refusal = authSecretError(access.secret)
  if (refusal !== undefined) throw new UsageError(`$${secretVariable} ${refusal}`)
  const kubo = new KuboSource(access, context)
  await withProgress(context, async (progress) => {
    progress.update(`Listing the pins of kubo at ${access.address}`)
    await use(new ImportRun(kubo, progress, context.signal))
  }).finally(() => kubo.close())
}
