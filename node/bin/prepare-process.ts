/** The first step of each program. Its imports must load on old versions of Node.js, which it rejects. */
import { isSupervised } from '../autostart/supervised.ts'
import { checkNode } from '../system/node-version.mjs'
import { preventExitDeadlock } from './exit-deadlock.ts'

/** A service keeps its Node.js, and passes it on to its server and jobs, until it is registered again. */
export const restartAdvice = '. Then restart the server. With autostart, run: pinswarm autostart on'

/** Exits if the version of Node.js is not supported, and otherwise applies the workarounds that it needs. */
export function prepareProcess (): void {
  checkNode(isSupervised(process.env) ? restartAdvice : '')
  preventExitDeadlock()
}
