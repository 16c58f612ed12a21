/**
 * Sets up a configuration folder from a recovery file. The configuration is written first, under another name, and
 * renamed last. A folder with that draft therefore holds only an interrupted restore, which the next one may replace.
 */
import { readdir, rm } from 'node:fs/promises'
import type { Logger } from '../../../../src/base/component.ts'
import { withSection } from '../../../../src/config/document.ts'
import { configText } from '../../../../src/config/encode.ts'
import { markDatastoreLost } from '../../../folder/datastore.ts'
import type { Folder } from '../../../folder/folder.ts'
import { saveIdentity } from '../../../folder/identity.ts'
import { listsInFolder, saveManagerKey } from '../../../folder/member-list.ts'
import { restoreDraft } from '../../../folder/setup.ts'
import { KeyRing } from '../../../ipfs/ipns/key-ring.ts'
import { addressOfKey } from '../../../ipfs/ipns/private-key.ts'
import { RaftFolder } from '../../../raft/raft-folder.ts'
import { writeDurable } from '../../../system/durable-write.ts'
import { codeOf } from '../../../system/files.ts'
import { syncFolder } from '../../../system/fsync-directory.ts'
import { rename } from '../../../system/rename.ts'
import { JobFiles } from '../../jobs/job-files.ts'
import { configOf, type Recovery } from './recovery-file.ts'

/** Matches the other names that a restore writes. */
const restored = /^(?:identity\.json|manager\.key|members-\w+\.json|peerstore|ipns|jobs|raft-standing|.+\.counter)$/
/** Matches the names that only a complete setup has. */
const ofSetup = /^(?:service\.json|leveldb(?:-\d+)?|raft)$/

/** Throws if the folder has any part of a server. Otherwise, returns the names that an interrupted restore has left. */
export async function requireVacant (folder: Folder): Promise<readonly string[]> {
  const names = await readdir(folder.path).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return [] as string[]
    throw error
  })
  const isInterrupted = names.includes(restoreDraft)
  // Some file systems ignore the case of names.
  const found = names.find((name) => ofSetup.test(name.toLowerCase()))
    ?? names.find((name) => !isInterrupted && restored.test(name.toLowerCase()))
  if (found !== undefined) {
    throw new Error(
      `${folder.path} already has a server's ${found}, and nothing was changed. Move that folder away, or choose another with --config`
    )
  }
  return names.filter((name) => {
    const target = name.replace(/\.[\da-f]{8}\.tmp$/, '')
    return target === restoreDraft ? name !== target : isInterrupted && restored.test(target)
  })
}

/** The caller must hold the lock of the folder. */
export async function writeRecovery (folder: Folder, recovery: Recovery, log: Logger): Promise<void> {
  const { identity, document, managerKey, members, addresses, jobs, ipns } = recovery
  const { cluster: { memberListKey }, consensus: { raft }, datastore } = configOf(recovery)
  for (const name of await requireVacant(folder)) await rm(folder.at(name), { recursive: true })
  // `peerstore_file` could name a file outside the folder.
  const local = withSection(document, ['cluster'], { peerstore_file: undefined })
  await writeDurable(folder.at(restoreDraft), configText(local), 0o600)
  await saveIdentity(folder.identity, identity)
  await writeDurable(folder.at('peerstore'), addresses.map((address) => `${address.toString()}\n`).join(''), 0o644)
  if (memberListKey !== '') await listsInFolder(folder).write(memberListKey, JSON.stringify(members))
  if (managerKey !== undefined) await saveManagerKey(folder, managerKey)
  const ring = await KeyRing.open(folder.at('ipns'))
  for (const { key, binding } of ipns) {
    await ring.saveKey(key)
    await ring.update(addressOfKey(key), () => binding)
  }
  for (const job of jobs) await new JobFiles(folder.path).write(job.id, 'job', job)
  // The server must not take its empty pinset for that of the cluster, or create a second Raft cluster.
  if (raft === undefined) await markDatastoreLost(folder, datastore.leveldb.folder)
  else await new RaftFolder(folder, raft, log).setMembership('voter')
  await syncFolder(folder.path)
  await rename(folder.at(restoreDraft), folder.config)
  await syncFolder(folder.path)
}
