/** What a command of the follow program works with. */
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { Environment } from '../../../src/config/config.ts'
import type { Folder } from '../../folder/folder.ts'
import { folderAt } from '../../folder/folder.ts'
import type { ProcessContext } from '../service/program.ts'

export interface FollowContext extends ProcessContext {
  /** As the user calls the cluster; also the name of its folder. */
  readonly name: string
  readonly folder: Folder
}

/** Ends the program with this text, and nothing before it. */
export class FollowError extends Error {
  override name = 'FollowError'
}

export const programName = 'ipfs-cluster-follow'

/** `IPFS_CLUSTER_PATH`, else `~/.ipfs-cluster-follow`: a folder for each cluster is below it. */
export function followFolder (environment: Environment): string {
  const given = environment['IPFS_CLUSTER_PATH']
  return given === undefined || given === '' ? join(environment['HOME'] ?? homedir(), '.ipfs-cluster-follow') : given
}

/** The folder of one cluster. Throws FollowError for a name that would lie elsewhere. */
export function clusterFolder (base: string, name: string): Folder {
  if (/[/\\\0]/.test(name) || ['', '.', '..'].includes(name)) {
    throw new FollowError(`${JSON.stringify(name)} is not a name for a cluster: it is also that of its folder`)
  }
  return folderAt(join(base, name))
}

/** Where the API of a running follower listens, unless the environment says otherwise. */
export const socketAddress = (folder: Folder): string => `/unix${folder.at('api-socket')}`

/** Prints that there is nothing to work on; the exit code. */
export function notInitialized ({ name, out }: FollowContext): number {
  out(
    `\nThis cluster peer has not been initialized.\n\nTry running "${programName} ${name} init <config-url>" first.\n`
  )
  return 1
}
