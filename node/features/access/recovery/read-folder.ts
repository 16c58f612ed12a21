/** Collects the contents of a recovery file from a configuration folder. The server may be running. */
import type { Logger } from '../../../../src/base/component.ts'
import type { Environment } from '../../../../src/config/config.ts'
import { applyEnvironment } from '../../../../src/config/environment.ts'
import { publicKeyOf } from '../../../../src/features/access/list-signer.ts'
import { decodeRecords } from '../../../../src/features/access/records.ts'
import { type Folder, type Loaded, peerstorePath, withoutLegacyIdentity } from '../../../folder/folder.ts'
import { loadMemberList, readManagerKey, requireManagersList } from '../../../folder/member-list.ts'
import { KeyRing } from '../../../ipfs/ipns/key-ring.ts'
import { readPeerstore } from '../../../transport/peerstore-file.ts'
import { JobFiles } from '../../jobs/job-files.ts'
import type { Recovery } from './recovery-file.ts'

async function readJobs (folder: Folder): Promise<Recovery['jobs']> {
  return (await new JobFiles(folder.path).jobs()).map(({ job, lastError }) => {
    if (job === undefined) throw new Error(lastError)
    return job
  })
}

async function readIpns (folder: Folder): Promise<Recovery['ipns']> {
  const ring = await KeyRing.open(folder.at('ipns'))
  if (ring.problems.length > 0) throw new Error(ring.problems.join('. '))
  const entries = await Promise.all((await ring.addresses()).map(async (address) => {
    const [key, binding] = [await ring.readKey(address), ring.bindings.get(address)]
    if (key !== undefined || binding?.attached !== true) return key === undefined ? [] : [{ key, binding }]
    const remedy = `Put your copy of the key there, or run "pinswarm unshare --ipns ${address}"`
    throw new Error(`${ring.keyPath(address)} is missing. ${remedy}`)
  }))
  return entries.flat()
}

/** Rejects if a part is damaged, because its absence would otherwise show only when the file is needed. */
export async function readRecovery (
  folder: Folder,
  { config: { cluster }, identity, document }: Loaded,
  { environment, log }: { readonly environment: Environment, readonly log: Logger }
): Promise<Recovery> {
  await requireManagersList(folder, cluster)
  const key = await readManagerKey(folder)
  return {
    savedAt: Date.now(),
    identity,
    document: applyEnvironment(withoutLegacyIdentity(document).rest, environment),
    managerKey: key !== undefined && publicKeyOf(key) === cluster.memberListKey ? key : undefined,
    members: decodeRecords((await loadMemberList(folder, cluster.memberListKey)).export()),
    addresses: await readPeerstore(peerstorePath(folder, cluster), log),
    jobs: await readJobs(folder),
    ipns: await readIpns(folder)
  }
}
