import { defaultFolder, folderAt } from '../../folder/folder.ts'
import { invocation, quoted } from '../invocation.ts'
import type { ServiceContext } from './context.ts'

/**
 * Returns the command line that runs `pinswarm` with `words` for the context's folder. It omits `-c` only if that folder
 * is the default, both with and without IPFS_CLUSTER_PATH.
 */
export function commandFor (
  { folder, environment }: Pick<ServiceContext, 'folder' | 'environment'>,
  ...words: string[]
): string {
  const isDefault = [environment, { HOME: environment['HOME'] }].every((each) =>
    folder.path === folderAt(defaultFolder(each)).path
  )
  return [invocation.pinswarm, ...isDefault ? [] : ['-c', quoted(folder.path)], ...words].join(' ')
}
