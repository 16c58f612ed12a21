/** The first step of each program. Its imports must load on old versions of Node.js, which it rejects. */
import { checkNode } from '../system/node-version.mjs'
import { preventExitDeadlock } from './exit-deadlock.ts'

/** Exits if the version of Node.js is not supported, and otherwise applies the workarounds that it needs. */
export function prepareProcess (): void {
  checkNode()
  preventExitDeadlock()
}
