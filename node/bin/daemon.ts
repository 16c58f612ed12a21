/**
 * Everything that a process needs to run a peer. The build bundles this module into a single file, which loads much
 * faster than the hundreds of chunks that the other commands share.
 */
export { runFollow } from '../commands/follow/program.ts'
export { runService } from '../commands/service/program.ts'
export { runStart } from '../commands/service/start-program.ts'
export { finish, processStreams } from './streams.ts'
