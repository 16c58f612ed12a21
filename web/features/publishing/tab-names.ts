/**
 * Implements `Names` for a browser tab. Every change is forwarded to a server: if the tab published a version itself
 * and was then closed, no peer might be able to read that version. Uploads are streamed to the server, so they never
 * occupy the tab's storage.
 */
import type { PeerId } from '@libp2p/interface'
import { encryptionUnsupported } from '../../../src/api/client/name-check.ts'
import { ApiError } from '../../../src/api/errors.ts'
import { type AbortOptions, errorText } from '../../../src/base/component.ts'
import { parseJson } from '../../../src/base/encoding/go/json.ts'
import { errorCodeOf } from '../../../src/base/error-codes.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import { isRefusal } from '../../../src/cluster/errors.ts'
import { supportsHiddenNames } from '../../../src/cluster/members/peer-profile.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { headsOf } from '../../../src/content/versions/history.ts'
import {
  HeadsChangedError,
  type Names,
  type NameSource,
  type NameVersion,
  type PublishOptions
} from '../../../src/content/versions/names.ts'
import { checkRecipients, entriesOfKeylessEdit } from '../../../src/content/versions/recipients.ts'
import { leavesJson, leavesQueryJson } from '../../../src/content/versions/sparse-file.ts'
import { parseName } from '../../../src/content/versions/syntax.ts'
import { publishedVersionJson, versionJson } from '../../../src/content/versions/version-json.ts'
import { endPart, publishParts } from '../../../src/features/publishing/publish-encoder.ts'
import type { PublishPart } from '../../../src/network/rpc/methods.ts'
import { timedCall } from '../../../src/network/rpc/timed-call.ts'
import { ServerFinder } from '../server-finder.ts'
import { ownChanges } from './own-changes.ts'

interface Probed {
  readonly heads: readonly NameVersion[] | undefined
  /** Whether the server supports the request. It is undefined without a ping, and an earlier release then refuses it. */
  readonly isAble: boolean | undefined
}

const decoded = (versions: readonly string[]): readonly NameVersion[] =>
  versions.map((text) => versionJson.decode(parseJson(text), 'version'))

/**
 * Returns the error to throw for a failed change. A failed change is never retried on another server, because the first
 * server may have applied it without the second one knowing yet.
 */
function failure (cause: unknown, isSent: boolean): unknown {
  if (cause instanceof HeadsChangedError || isRefusal(cause) || (!isSent && cause instanceof DecodeError)) return cause
  const advice = isSent ? 'Check whether the name has changed' : 'Nothing was published'
  return new ApiError(503, `the request to the server was interrupted: ${errorText(cause)}. ${advice}`, {
    errorCode: isSent ? 'outcome_unknown' : 'peer_unreachable'
  })
}

/** Returns the source to publish. Throws if it breaks a rule for encrypted names, so that no content is sent. */
async function checkedSource (
  name: string,
  heads: readonly NameVersion[],
  source: NameSource,
  options: PublishOptions
): Promise<NameSource> {
  if (source.kind === 'path') return source
  try {
    checkRecipients(name, heads, { ...options, kind: source.kind })
    return source
  } catch (error) {
    return { ...source, entries: await entriesOfKeylessEdit(source, error) }
  }
}

export function tabNames (peer: ClusterPeer): Names {
  const { rpc, monitor } = peer.context
  const ready = async (server: PeerId, options: AbortOptions): Promise<undefined> =>
    void await timedCall(peer.context, server, 'Names.Ready', {}, options)
  const servers = new ServerFinder<Probed | undefined>(peer, { action: 'change names', probe: ready })
  const findServer = async (options: AbortOptions): Promise<PeerId> => (await servers.find(options)).server
  // A server that lacks changes of the pinset cannot publish, but it can unshare.
  const unsharingServers = new ServerFinder(peer, {
    action: 'change names',
    probe: async (server, options) =>
      await ready(server, options).catch((error: unknown) => {
        if (errorCodeOf(error) !== 'conflict') throw error
      })
  })
  const { record, ...reader } = ownChanges(peer)

  /** Returns a server that can publish, and the name's heads. Only a server since 0.7.0 reports the heads itself. */
  async function findHeads (name: string, wanted: PublishOptions) {
    const { recipientsHash, nameKey, replacesNameKey, signal } = wanted
    const needsHiding = nameKey !== undefined || replacesNameKey === true
    async function probe (server: PeerId, options: AbortOptions): Promise<Probed> {
      const heads = await timedCall(peer.context, server, 'Names.Heads', name, options)
        .then(decoded, async (error: unknown) => {
          if (errorCodeOf(error) !== 'unknown_method') throw error
          return await ready(server, options)
        })
      if (heads === undefined) return { heads, isAble: recipientsHash === undefined && !needsHiding }
      return { heads, isAble: !needsHiding || supportsHiddenNames(monitor, server) }
    }
    const { server, reply } = await servers.find(
      { signal },
      {
        isBetter: (reply, best) => reply?.isAble !== false && best?.isAble !== true,
        isEnough: (best) => best?.isAble === true
      },
      probe
    )
    if (reply?.isAble === false) throw encryptionUnsupported(undefined, wanted)
    return { server, heads: reply?.heads ?? headsOf(await reader.get(name, { signal })) }
  }

  const changedBy = async (call: Promise<readonly string[]>, isRemoval: boolean): Promise<readonly NameVersion[]> => {
    const versions = await call.then(decoded, (error: unknown) => {
      throw failure(error, true)
    })
    await record(versions, isRemoval)
    return versions
  }

  return {
    ...reader,
    publish: async (given, wanted, options = {}) => {
      const name = parseName(given)
      const { server, heads } = await findHeads(name, options)
      const source = await checkedSource(name, heads, wanted, options)
      let isSent = false
      async function* parts (): AsyncGenerator<PublishPart> {
        yield* publishParts(name, source, options)
        isSent = true
        yield endPart
      }
      try {
        // The server may refuse the change before the upload is complete. Leaving the loop then cancels the upload.
        for await (const { outcome, versions } of rpc.stream(server, 'Names.Publish', parts(), options)) {
          if (outcome === 'heads_changed') throw new HeadsChangedError(decoded(versions))
          if (versions[0] === undefined) break
          const { missingCopies, ...version } = publishedVersionJson.decode(parseJson(versions[0]), 'version')
          await record([version])
          return { version, changed: outcome === 'published', missingCopies }
        }
        throw new Error('no result was received')
      } catch (error) {
        throw failure(error, isSent)
      }
    },
    async *leaves (name, { signal, ...query }) {
      const request = [parseName(name), JSON.stringify(leavesQueryJson.encode(query))]
      for await (const line of rpc.stream(await findServer({ signal }), 'Names.Leaves', [request], { signal })) {
        yield leavesJson.decode(parseJson(line), 'leaves')
      }
    },
    cancel: async (name, request, options) =>
      void await rpc.call(await findServer(options), 'Names.Cancel', [parseName(name), request], options),
    remove: async (name, options = {}) => {
      const target = [parseName(name), ...options.version === undefined ? [] : [options.version]]
      return await changedBy(rpc.call(await findServer(options), 'Names.Remove', target, options), true)
    },
    unshare: async (name, options = {}) => {
      const { server } = await unsharingServers.find(options)
      return await changedBy(rpc.call(server, 'Names.Unshare', parseName(name), options), false)
    }
  }
}
