/** All informers by their configuration name; a new one is its own file and one line here. */
import type { IpfsConnector } from '../ipfs/ipfs.ts'
import type { Measures } from '../observations/measures.ts'
import type { DiskInformerOptions } from './disk.ts'
import { diskInformer } from './disk.ts'
import type { Informer } from './informer.ts'
import type { PinQueueInformerOptions } from './pin-queue.ts'
import { pinQueueInformer } from './pin-queue.ts'
import type { TagsInformerOptions } from './tags.ts'
import { tagsInformer } from './tags.ts'

/** What the peer hands to informers. */
export interface InformerComponents {
  readonly connector: Pick<IpfsConnector, 'repoStat'>
  readonly pinQueueSize: () => number
  /**
   * Bytes of the storage budget that are left for pins that others allocate here. Undefined without a budget.
   * @default no budget
   */
  readonly budgetLeft?: (() => number | undefined) | undefined
  readonly measures?: Measures | undefined
}

/** Made by the peer once the parts exist. */
export type InformerFactory = (components: InformerComponents) => Informer

export const informers = {
  disk: (options?: DiskInformerOptions): InformerFactory => (parts) => diskInformer(parts, options),
  pinqueue: (options?: PinQueueInformerOptions): InformerFactory => (parts) => pinQueueInformer(parts, options),
  tags: (options?: TagsInformerOptions): InformerFactory => () => tagsInformer(options)
} as const
