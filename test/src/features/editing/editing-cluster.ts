/** Helpers for in-memory clusters whose peers have a pin editor. */
import type { CID } from 'multiformats/cid'
import { expect } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { Peer } from '../../../../src/cluster/peer.ts'
import type { AddEntry } from '../../../../src/content/adder/adder.ts'
import { pinEditor } from '../../../../src/features/editing/pin-editor.ts'
import type { PinEditing } from '../../../../src/model/pin/editing.ts'
import type { Pin, PinOptions } from '../../../../src/model/pin/pin.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { collect } from '../../../contract/values.ts'
import type { Member, MemberOptions } from '../../cluster/test-cluster.ts'
import { TestCluster } from '../../cluster/test-cluster.ts'

export const factors = (min: number, max = min) => ({ replicationFactorMin: min, replicationFactorMax: max })
export const holdersOf = (pin: Pin | undefined): string[] => (pin?.allocations ?? []).map(String).toSorted()
export const ids = (...members: readonly Member[]): string[] => members.map(({ id }) => id.toString()).toSorted()

export function editorOf ({ peer }: { readonly peer: Peer }): PinEditing {
  const { pinSet, removedPins, pinRestore } = peer
  if (!pinSet || !removedPins || !pinRestore) throw new Error('the peer has no pin editor')
  return { pinSet, removedPins, pinRestore }
}

export const removedNames = async (member: { readonly peer: Peer }): Promise<string[]> =>
  (await collect(editorOf(member).removedPins())).map(({ pin }) => pin.name)

export class EditingCluster extends TestCluster {
  static async of (...members: readonly MemberOptions[]): Promise<EditingCluster> {
    const cluster = new EditingCluster()
    for (const options of members) cluster.create(options)
    await cluster.start()
    return cluster
  }

  override create ({ store = new MemoryStore(), components, ...options }: MemberOptions = {}): Member {
    return super.create({ ...options, store, components: { store, pinEditor: pinEditor(), ...components } })
  }

  /**
   * Advances the clock until the promise settles. The clock also runs while the work only waits for the event loop, as
   * an upload does for each of its files, so the limit is far above the time that any request takes.
   */
  async run<T> (work: Promise<T>): Promise<T> {
    let isDone = false
    const done = work.finally(() => isDone = true)
    done.catch(() => {})
    await this.until(() => expect(isDone).toBe(true), 3_600_000)
    return await done
  }

  /** Waits until `count` peers report `pinned` for each of the CIDs. */
  async pinnedOn (count: number, ...cids: readonly CID[]): Promise<void> {
    for (const cid of cids) {
      await this.until(async () => {
        const { peerMap } = await this.at(0).peer.status(cid)
        expect([...peerMap.values()].filter(({ status }) => status === 'pinned')).toHaveLength(count)
      })
    }
  }

  /** Adds a file of several blocks through the first peer. With a `shardSize`, the file is sharded. */
  async add (text: string, options: Partial<PinOptions>): Promise<CID> {
    async function* content (): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < 5; at++) yield new TextEncoder().encode(`${text} ${at}`.padEnd(1000))
    }
    async function* entries (): AsyncGenerator<AddEntry> {
      yield { kind: 'file', path: 'file', content: content() }
    }
    const pin = { ...defaultPinOptions, ...options }
    const added = await collect(this.at(0).peer.add(entries(), { chunker: 'size-1000', shard: pin.shardSize > 0, pin }))
    const cid = added.find(({ name }) => name === 'file')?.cid
    if (cid === undefined) throw new Error('nothing was added')
    return cid
  }
}
