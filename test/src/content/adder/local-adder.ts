import type { PeerId } from '@libp2p/interface'
import { silentLogger } from '../../../../src/base/component.ts'
import { createAdder } from '../../../../src/content/adder/unixfs.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'

/** Creates an adder that allocates everything to `self`, and passes the blocks to `store` and the pins to `onPin`. */
export function localAdder (
  self: PeerId,
  store: (blocks: AsyncIterable<Block>) => Promise<unknown>,
  onPin?: (pin: Pin) => unknown
): ReturnType<typeof createAdder> {
  const putBlocks = async function* (blocks: AsyncIterable<Block>): AsyncGenerator<never> {
    yield* []
    await store(blocks)
  }
  return createAdder({
    self,
    logger: silentLogger,
    allocate: () => [self],
    isPinned: async () => false,
    unpinPart: async () => {},
    pin: async (pin) => {
      onPin?.(pin)
    },
    rpc: { stream: (_peer, _method, blocks) => putBlocks(blocks as AsyncIterable<Block>) as never }
  })
}
