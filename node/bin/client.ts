/**
 * The commands that send requests to a peer. The build bundles this module into a single file, because these commands are
 * run often, including in loops.
 */
export { runClient, runCtlInFolder } from '../commands/client.ts'
export { runCtl } from '../commands/ctl/program.ts'
export { finish, processStreams } from './streams.ts'
