/**
 * Loads node-datachannel, the native WebRTC addon, on demand. On platforms without the addon, stubs can replace it for
 * modules that import it unconditionally, such as the entry point of Helia.
 */
import { registerHooks } from 'node:module'
import { errorText } from '../../src/base/component.ts'

/** Exports of node-datachannel that dependent modules import. */
const names = ['IceUdpMuxListener', 'PeerConnection', 'RTCIceCandidate', 'RTCPeerConnection', 'RTCSessionDescription']

const import_ = async (): Promise<string | undefined> =>
  await import('node-datachannel').then(() => undefined, (error: unknown) => errorText(error).split('\n', 1)[0])

let loading: Promise<string | undefined> | undefined
/** Returns the reason why the addon cannot be loaded, or undefined if it loads. The result is cached. */
export const addonFailure = async (): Promise<string | undefined> => await (loading ??= import_())

let isStubbed = false
/**
 * Replaces the addon, if it is missing, with stub classes that throw when used. Resolves with true if the real addon is
 * available.
 */
export async function stubMissingAddon (): Promise<boolean> {
  const failure = await addonFailure()
  if (failure === undefined || isStubbed) return failure === undefined
  isStubbed = true
  const source = `class Absent { constructor () { throw new Error('WebRTC is unavailable') } }\nexport { ${
    names.map((name) => `Absent as ${name}`).join(', ')
  } }`
  const stubUrl = 'pinswarm:absent-addon'
  registerHooks({
    resolve: (name, context, next) =>
      /^node-datachannel(?:\/|$)/.test(name) ? { url: stubUrl, shortCircuit: true } : next(name, context),
    // A `data:` URL would need no load hook, but the daemon's bundle uses `require`, which cannot load one.
    load: (url, context, next) =>
      url === stubUrl ? { format: 'module', source, shortCircuit: true } : next(url, context)
  })
  return false
}
