/** `ipfs-cluster-follow` without arguments: lists the configured clusters. */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import { exists } from '../../folder/setup.ts'
import { listedKind } from '../../system/entry-kind.ts'
import { codeOf } from '../../system/files.ts'
import { FollowError, programName } from './context.ts'

const firstStart = `
No clusters configured yet!
 
If this is the first time you are running ${programName},
be sure to check out the usage documentation. Here are some
examples to get you going:

$ ${programName} --help                     - general description and usage help
$ ${programName} <clusterName> --help       - Help and subcommands for the <clusterName>'s follower peer
$ ${programName} <clusterName> info --help  - Help for the "info" subcommand (same for others).
`

async function foldersIn (base: string): Promise<readonly string[]> {
  try {
    return (await readdir(base, { withFileTypes: true }))
      .filter((each) => listedKind(each, join(base, each.name)) === 'directory').map(({ name }) => name).sort()
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return []
    throw new FollowError(`reading ${base}: ${errorText(error)}`, { cause: error })
  }
}

/** Returns the listing to print to stdout. */
export async function listClusters (base: string): Promise<string> {
  const names: string[] = []
  for (const name of await foldersIn(base)) if (await exists(join(base, name, 'service.json'))) names.push(name)
  if (names.length === 0) return firstStart
  return `Configurations found for ${names.length} follower peers. For info and help, try running:\n\n${
    names.map((name) => `${programName} "${name}"\n`).join('')
  }\nTip: "${programName} --help" for help and examples.\n`
}
