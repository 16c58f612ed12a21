/** Implements `peer.put`, which stores one file or folder and waits for a server's copy. */
import type { CID } from 'multiformats/cid'
import type { Added } from '../../content/adder/adder.ts'
import type { ClusterClient } from '../client.ts'
import { type AddInput, entriesOf, type SingleRoot, singleRootOf, sizeOf } from '../client/add-input.ts'
import { withStreams } from '../client/streams/upload-streams.ts'
import { untilSafe } from '../client/verdict.ts'
import type { PeerApi, PutOptions } from './peer-api.ts'

export async function put (
  peer: Pick<PeerApi, 'add'>,
  client: ClusterClient,
  input: AddInput,
  options: PutOptions = {}
): Promise<CID> {
  return await withStreams(
    entriesOf(input),
    options,
    async (entries) => await store(peer, client, await singleRootOf(input, entries), options)
  )
}

async function store (
  peer: Pick<PeerApi, 'add'>,
  client: ClusterClient,
  content: SingleRoot,
  { name, onProgress, safe, signal, ...pin }: PutOptions
): Promise<CID> {
  if (Array.isArray(content.entries) && content.entries.length === 0) throw new TypeError('there are no files to store')
  const results = peer.add(content.entries, {
    pin: { ...pin, name: name ?? content.name },
    keepName: name === undefined,
    wrapWithDirectory: content.kind === 'folder',
    progress: onProgress !== undefined,
    durable: true,
    signal
  })
  const total = sizeOf(content.entries) ?? 0
  const read = new Map<string, number>()
  let loaded = 0
  let last: Added | undefined
  onProgress?.({ loaded, total })
  for await (last of results) {
    // Report only increases, because `bytes` starts over if another tab takes over the peer and the upload restarts.
    const increase = (last.bytes ?? 0) - (read.get(last.name) ?? 0)
    if (increase <= 0) continue
    read.set(last.name, last.bytes ?? 0)
    onProgress?.({ loaded: loaded += increase, total })
  }
  if (last?.cid === undefined) throw new Error('the upload ended before a server confirmed its copy. Try again')
  if (safe === true) await untilSafe(client.json, last.cid.toString(), { signal })
  return last.cid
}
