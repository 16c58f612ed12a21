/** A program on a platform that has no node-datachannel: it loads what is to work there all the same. */
import { registerHooks } from 'node:module'
import { addonFailure, standInForAddon } from '../../../node/transport/webrtc-addon.ts'

registerHooks({
  resolve: (name, context, next) => {
    if (name.startsWith('node-datachannel')) throw new Error("Cannot find package 'node-datachannel'\nRequire stack: …")
    return next(name, context)
  }
})
process.stdout.write(`${String(await standInForAddon())}: ${await addonFailure()}\n`)
const { publicHelia } = await import('../../../node/ipfs/helia-nodes.ts')
process.stdout.write(`${publicHelia.name} is loaded\n`)
