/** Simulates a platform without node-datachannel, and loads the modules that must still work there. */
import { registerHooks } from 'node:module'
import { addonFailure, stubMissingAddon } from '../../../node/transport/webrtc-addon.ts'

registerHooks({
  resolve: (name, context, next) => {
    if (name.startsWith('node-datachannel')) throw new Error("Cannot find package 'node-datachannel'\nRequire stack: …")
    return next(name, context)
  }
})
process.stdout.write(`${String(await stubMissingAddon())}: ${await addonFailure()}\n`)
const { createStoreNode } = await import('../../../src/content/ipfs/helia/node.ts')
process.stdout.write(`${createStoreNode.name} is loaded\n`)
