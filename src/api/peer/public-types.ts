/** The types of the interface that both ready-made peers have. Their entry points re-export them. */
export type { ConnectionState } from '../../cluster/types.ts'
export type { Added } from '../../content/adder/adder.ts'
export type { ContentNode } from '../../content/ipfs/dag/content-reader.ts'
export type { Pin, PinOptions } from '../../model/pin/pin.ts'
export type { UploadEntry } from '../multipart/writer.ts'
export type { AddInput, AddItem, FileContent } from '../client/add-input.ts'
export type { DroppedFiles } from '../client/browser/dropped-files.ts'
export type { PeerAddOptions, PeerApi, PeerEvents, PutOptions, SyncedOptions } from './peer-api.ts'
