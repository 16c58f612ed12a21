/** All informers, by configuration name. To add one, create a file and register it here. */
import type { Measures } from '../../base/observations/measures.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { DiskInformerOptions } from './disk.ts'
import { diskInformer } from './disk.ts'
import type { Informer } from './informer.ts'
import type { PinQueueInformerOptions } from './pin-queue.ts'
import { pinQueueInformer } from './pin-queue.ts'
import type { TagsInformerOptions } from './tags.ts'
import { tagsInformer } from './tags.ts'

/** The dependencies that the peer passes to informers. */
export interface InformerComponents {
  readonly connector: Pick<IpfsConnector, 'repoStat'>
  readonly pinQueueSize: () => number
  /**
   * Returns how many bytes of this peer's storage budget are still available for new pins. If the function is omitted
   * or returns undefined, the peer has no budget.
   */
  readonly budgetLeft?: (() => number | undefined) | undefined
  readonly measures?: Measures | undefined
}

/** Creates an informer. The peer calls this factory after it has created its components. */
export type InformerFactory = (components: InformerComponents) => Informer

export const informers = {
  disk: (options?: DiskInformerOptions): InformerFactory => (parts) => diskInformer(parts, options),
  pinqueue: (options?: PinQueueInformerOptions): InformerFactory => (parts) => pinQueueInformer(parts, options),
  tags: (options?: TagsInformerOptions): InformerFactory => () => tagsInformer(options)
} as const
