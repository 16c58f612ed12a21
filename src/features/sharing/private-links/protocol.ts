/** Both sides of `/pinswarm/links/1.0.0`, with which a server sends its private links and revocations to another. */
import type { PeerId } from '@libp2p/interface'
import { onAbort, withTimeout } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { frame, framesOf } from '../../../base/encoding/frames.ts'
import type { Codec } from '../../../base/encoding/json-codec.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { currentHeads, hasHeads, reachesHeads } from '../../../cluster/members/known-changes.ts'
import type { ByteStream } from '../../../network/transport/transport.ts'
import type { LinkSet } from './link-set.ts'
import type { Greeting, LinkRecord } from './records.ts'
import { decodeAs, encodeAs, greeting, linkRecord, position, receipt } from './records.ts'

export const linksProtocol = '/pinswarm/links/1.0.0'
/**
 * Limits two numbers. A server creates no link while it has this many active links, and it accepts at most this many
 * new links from one stream.
 */
export const maxLinks = 10_000
const maxFrame = 512 * 1024
/** How long an exchange may go without progress before it is aborted, in ms. */
const idleTimeout = 10_000

/** Whether a server makes even unshared pins public: by serving all pins (`servesAll`), or through kubo. */
export type Openness = Pick<Greeting, 'servesAll' | 'kubo'>

export interface LinkProtocolComponents extends Pick<PeerContext, 'transport' | 'consensus' | 'clock'> {
  readonly links: LinkSet
  readonly openness: () => Openness
}

/**
 * A server's response to the link records that were sent to it. If `isTrusted` is true, that server trusts the sender
 * and has stored all revocations.
 */
export interface Delivery extends Omit<Greeting, 'digests'> {
  /** True if the server has also stored all active links. */
  readonly hasLinks: boolean
}

interface Channel extends AbortOptions {
  readonly write: <T>(codec: Codec<T>, value: T) => Promise<void>
  /** Reads the next message. Returns undefined at the end of the stream. */
  readonly read: <T>(codec: Codec<T>) => Promise<T | undefined>
  readonly end: () => Promise<void>
}

/** Exchanges messages on a stream, and closes it afterwards. */
async function converse<T> (
  { clock }: LinkProtocolComponents,
  open: (options: AbortOptions) => ByteStream | Promise<ByteStream>,
  options: AbortOptions,
  work: (channel: Channel) => Promise<T>
): Promise<T> {
  return await withTimeout(clock, idleTimeout, options, async (limited, onProgress) => {
    const stream = await open(limited)
    const close = (): void => stream.abort(new Error('the exchange of private links has ended'))
    const unsubscribe = onAbort(limited.signal, close)
    const frames = framesOf(stream.source, maxFrame)
    try {
      return await work({
        ...limited,
        write: async (codec, value) => await stream.write(frame([encodeAs(codec, value)]), limited).then(onProgress),
        read: async (codec) => {
          const next = await frames.next()
          onProgress()
          return next.done === true ? undefined : decodeAs(codec, next.value)
        },
        end: async () => await stream.closeWrite(limited)
      })
    } catch (error) {
      close()
      throw error
    } finally {
      unsubscribe()
    }
  })
}

function expected<T> (message: T | undefined): T {
  if (message === undefined) throw new Error('the stream ended early')
  return message
}

export async function sendLinks (
  components: LinkProtocolComponents,
  peer: PeerId,
  options: AbortOptions
): Promise<Delivery> {
  const open = async (limited: AbortOptions): Promise<ByteStream> =>
    await components.transport.openStream(peer, linksProtocol, limited)
  return await converse(components, open, options, async ({ read, write, end }) => {
    const { digests, ...server } = expected(await read(greeting))
    if (server.isTrusted) {
      // Read the pinset's heads after the link records. A receiver that has caught up with these heads has then seen
      // the pin of every link that is sent.
      const records = components.links.differingFrom(digests)
      await write(position, { heads: await currentHeads(components) })
      for (const record of records) await write(linkRecord, record)
    }
    await end()
    const { hasLinks } = expected(await read(receipt))
    if (await read(receipt) !== undefined) throw new Error('the server sent a second receipt')
    return { ...server, hasLinks }
  })
}

export async function receiveLinks (
  components: LinkProtocolComponents,
  stream: ByteStream,
  options: AbortOptions
): Promise<void> {
  const { consensus, links, openness } = components
  await converse(components, () => stream, options, async (channel) => {
    await consensus.trust.policy?.released(stream.remotePeer, channel)
    const isTrusted = consensus.trust.isTrusted(stream.remotePeer)
    await channel.write(greeting, { ...openness(), isTrusted, digests: isTrusted ? links.digests() : [] })
    if (!isTrusted && await channel.read(position) !== undefined) throw new Error('the sender is not trusted')
    const hasLinks = isTrusted && await mergeRecords(components, channel)
    await links.save()
    await channel.write(receipt, { hasLinks })
    await channel.end()
  })
}

/**
 * Merges the sender's link records. Revocations are merged at once. New links are merged only when the local pinset has
 * caught up with the sender's. Before that, a link's pin may be missing because it has not arrived yet, and not because
 * it was removed after the link was made. Returns false if links had to be left out.
 */
async function mergeRecords (components: LinkProtocolComponents, { read, signal }: Channel): Promise<boolean> {
  const { links, consensus } = components
  const { heads } = expected(await read(position))
  const unknown: LinkRecord[] = []
  for (let record = await read(linkRecord); record !== undefined; record = await read(linkRecord)) {
    if (record.link === undefined) links.merge(record)
    else if (links.get(record.id) === undefined && unknown.length < maxLinks) unknown.push(record)
  }
  const isCaughtUp = unknown.length === 0 || await reachesHeads(components, heads, { signal })
  if (!isCaughtUp && !await hasHeads(consensus, heads, { signal })) return false
  let hasAll = unknown.length < maxLinks
  for (const record of unknown) {
    // If a gap in the pinset's history keeps this peer from catching up, still accept the links whose pins it has,
    // because the gap may never close.
    if (isCaughtUp || (record.link && await consensus.log.pinset.has(record.link.pin))) await admit(components, record)
    else hasAll = false
  }
  return hasAll
}

/**
 * Adds a link, and then revokes it if its pin is gone. This order ensures that a removal of the pin between the two
 * steps is not missed.
 */
export async function admit ({ links, consensus }: LinkProtocolComponents, record: LinkRecord): Promise<void> {
  links.merge(record)
  if (record.link !== undefined && !await consensus.log.pinset.has(record.link.pin)) links.merge({ id: record.id })
}
