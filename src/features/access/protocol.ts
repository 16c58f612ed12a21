/** `/pinswarm/members/1.0.0`, with which two peers merge their member lists. Both sides take the same steps. */
import { onAbort } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { frame, framesOf } from '../../base/encoding/frames.ts'
import type { ByteStream } from '../../network/transport/transport.ts'
import type { MemberList } from './member-list.ts'

export const membersProtocol = '/pinswarm/members/1.0.0'
const maxFrame = 8 * 1024 * 1024
/**
 * The maximum number of digests to read from a peer. There is one per group of records, and a list has fewer groups.
 */
const maxDigests = 64

/**
 * Merges member lists with the remote peer, and returns that peer's list version afterwards. Records are sent only if
 * both lists have the same key.
 */
export async function exchangeLists (list: MemberList, stream: ByteStream, options: AbortOptions): Promise<string> {
  const close = (): void => stream.abort(new Error('the exchange of member lists has ended'))
  const unsubscribe = onAbort(options.signal, close)
  const frames = framesOf(stream.source, maxFrame)
  // Reading and writing run together, because two peers that both wait for a long write would block each other.
  const swap = async (text: string): Promise<string> => {
    const [next] = await Promise.all([frames.next(), stream.write(frame([new TextEncoder().encode(text)]), options)])
    if (next.done === true) throw new Error('the stream ended early')
    return new TextDecoder().decode(next.value)
  }
  try {
    const own = list.version ?? '-'
    let version = await swap(own)
    if (version !== own && list.sharesKeyWith(version)) {
      const digests = await swap(list.digests().join(' ') || '-')
      await list.import(await swap(list.export(digests.split(' ', maxDigests))))
      version = await swap(list.version ?? '-')
    }
    await stream.closeWrite(options)
    if ((await frames.next()).done !== true || version.length > 128) throw new Error('the remote peer sent too much')
    return version
  } catch (error) {
    close()
    throw error
  } finally {
    unsubscribe()
  }
}
