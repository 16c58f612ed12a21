/** Finds Node.js after an upgrade has removed the file that a process or a service was started with. */
import type { Environment } from '../../src/config/config.ts'
import { isSupportedNode } from '../system/node-version.mjs'
import { nodesOnPath } from './registration.ts'
import { outputOf, toolRunner } from './service-manager.ts'

/** Returns undefined if the program fails to start, or is not Node.js. */
export const versionOfNode = async (node: string, environment: Environment): Promise<string | undefined> =>
  /^v(\S+)/.exec(await outputOf(toolRunner(environment)(node, '--version')))?.[1]

/** Returns the path of the first supported Node.js on the PATH, if there is one. */
export async function findNode (environment: Environment): Promise<string | undefined> {
  for (const node of nodesOnPath(environment)) {
    const version = await versionOfNode(node, environment)
    if (version !== undefined && isSupportedNode(version)) return node
  }
  return undefined
}
