/** Stops an npm script on an unsupported Node.js, before the script tries to run TypeScript. */
import { checkNode } from '../system/node-version.mjs'

checkNode()
