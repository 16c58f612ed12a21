/** Makes one attempt to fetch the content of a request, and to publish it as a version. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { abortWith, restartableTimer } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { addressOfText } from '../../../base/encoding/parse-address.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { carStream } from '../../../content/ipfs/dag/car-writer.ts'
import { nodeOf } from '../../../content/ipfs/dag/dag-walk.ts'
import { depthFirst } from '../../../content/ipfs/dag/depth-first.ts'
import type { Names, NameSource, PublishResult } from '../../../content/versions/names.ts'
import { readNames } from '../../../content/versions/reader.ts'
import { prefixOfOwner, requestKey } from '../../../content/versions/syntax.ts'
import { inlineBlock, linksOf } from '../../../model/blocks/block.ts'
import { uploadRestrictions } from '../../auth/upload-names.ts'
import { encodeDescription, nameOfRequest, type PinRequest } from './request-record.ts'

/** The public IPFS network, without the machines of the cluster. */
export interface OutsideNetwork {
  /** The addresses to which a customer's node should connect. */
  readonly delegates: () => readonly string[]
  /** Returns a function that fetches the verified blocks of a DAG until the signal aborts. It never reads a store. */
  readonly open: (root: CID, origins: readonly Multiaddr[], signal: AbortSignal) => (cid: CID) => Promise<Uint8Array>
}

export interface FetchComponents extends Pick<PeerContext, 'clock' | 'consensus'> {
  readonly names: Names
  readonly outside: OutsideNetwork
}

/** The time in ms without a block after which an attempt ends. A publish itself waits a little longer. */
const stallTime = 50_000

/** No node has delivered a block in time. */
export class StalledError extends Error {
  override name = 'StalledError'
}

/** Returns the path of the same content in one of the customer's versions, if there is one. */
async function ownCopyOf ({ consensus }: FetchComponents, { owner, cid }: PinRequest, abort: AbortOptions) {
  for await (const { versions } of readNames(consensus.log.pinset, { ...abort, prefix: prefixOfOwner(owner) })) {
    const version = versions.find(({ content }) => content === cid)
    if (version !== undefined) return `/ipfs/${version.cid}/content`
  }
  return undefined
}

/** `onTransfer` is called once the root block has arrived, from when on the attempt counts against the daily limits. */
export async function fetchRequest (
  components: FetchComponents,
  request: PinRequest,
  onTransfer: () => void,
  abort: AbortOptions
): Promise<PublishResult> {
  const [{ names, outside, clock }, { id, owner, maxBytes, share }] = [components, request]
  const ended = new AbortController()
  const [unlink, { signal }] = [abortWith(ended, abort.signal), ended]
  const restrictions = uploadRestrictions({ owner, maxBytes, scopes: ['publish'] })
  const publish = async (source: NameSource): Promise<PublishResult> => {
    onTransfer()
    return await names.publish(nameOfRequest(request), source, {
      ...restrictions,
      metadata: { ...restrictions.metadata, [requestKey]: encodeDescription(request) },
      request: id,
      share,
      allowFewerCopies: true,
      isPinRequest: true,
      signal
    })
  }
  const [stopTimer, onBlock] = restartableTimer(clock, stallTime, () => ended.abort(new StalledError()))
  try {
    const path = await ownCopyOf(components, request, { signal })
    if (path !== undefined) {
      stopTimer()
      return await publish({ kind: 'path', path })
    }
    const root = CID.parse(request.cid)
    const fetch = outside.open(root, request.origins.map(addressOfText), signal)
    const blockGet = async (cid: CID): Promise<Uint8Array> => inlineBlock(cid) ?? await fetch(cid).finally(onBlock)
    const blocks = depthFirst(
      { cid: root },
      await blockGet(root),
      { children: (step, bytes) => linksOf(step.cid, bytes).map((cid) => ({ cid })), key: ({ cid }) => nodeOf(cid) },
      blockGet,
      { signal }
    )
    async function* content (): AsyncGenerator<Uint8Array> {
      yield* carStream([root], blocks)
      stopTimer()
    }
    return await publish({ kind: 'car', entries: [{ kind: 'file', path: '', content: content() }] })
  } catch (error) {
    throw signal.aborted ? signal.reason : error
  } finally {
    stopTimer()
    unlink()
    ended.abort(new Error('the attempt has ended'))
  }
}
