/** `ipfs-cluster-service state crdt …`: inspects and repairs the CRDT state behind the pinset. */
import type { StoreError } from '../../../../src/base/store/errors.ts'
import type { CrdtInfo, OfflineCrdtState } from '../../../../src/pinset/consensus/crdt/offline.ts'
import type { DeltaBlock } from '../../../../src/pinset/crdt/block.ts'
import { refuseForeign } from '../../../folder/foreign-store.ts'
import { repairState, repairStore } from '../../../folder/repair-state.ts'
import { repairEmbeddedStore } from '../../../ipfs/store/repair.ts'
import type { ServiceContext } from '../context.ts'
import { doing } from '../context.ts'
import { writeOut } from '../output.ts'
import { withCrdtState, withFolder } from './open-state.ts'

/** Prints the heads and height without a trailing newline, as the Go implementation does. */
export async function crdtInfo (context: ServiceContext): Promise<void> {
  const { heads, dirty, ...counts } = await withCrdtState(context, async (state) => state.info())
  const height = heads.reduce((most, head) => Math.max(most, head.height), 0)
  context.out(
    `Number of heads: ${heads.length}. Current max-height: ${height}. Dirty: ${dirty}\nHeads: [${
      heads.map(({ cid }) => cid.toString()).join(' ')
    }]`
  )
  context.err(`\n${countsText(counts)}\n`)
}

const countsText = ({ pins, blocks, missing }: Pick<CrdtInfo, 'pins' | 'blocks' | 'missing'>): string =>
  `pins: ${pins}, blocks: ${blocks}, missing blocks: ${missing}`

export async function crdtDot (context: ServiceContext, path: string | undefined): Promise<void> {
  await withCrdtState(context, async (state) => {
    await writeOut(context, path, 'the graph', dot(state))
  })
}

async function* dot (state: OfflineCrdtState): AsyncGenerator<Uint8Array> {
  let text = `digraph CRDTDAG {\nsubgraph heads {\n${
    state.info().heads.map(({ cid }) => `${cid.toString()}\n`).join('')
  }}\n`
  for await (const block of state.blocks()) {
    text += dotNode(block)
    if (text.length < 1 << 16) continue
    yield Buffer.from(text)
    text = ''
  }
  yield Buffer.from(`${text}}\n`)
}

function dotNode ({ cid, links, delta }: DeltaBlock): string {
  const name = cid.toString()
  const children = links.map(String)
  return `${name} [label="${delta.priority} | ${
    name.slice(-4)
  }: +${delta.elements.length} -${delta.tombstones.length}"]\n`
    + `${name} -> {${children.map((child) => `${child} `).join('')}}\nsubgraph sg_${name} {\n${
      children.map((child) => `${child}\n`).join('')
    }}\n`
}

export async function crdtMark (context: ServiceContext, dirty: boolean): Promise<void> {
  const missing = await withCrdtState(context, async (state) => {
    await doing('marking the state', async () => {
      await state.setDirty(dirty)
    })
    return state.info().missing
  })
  context.out(`Datastore marked '${dirty ? 'dirty' : 'clean'}'\n`)
  if (!dirty && missing > 0) {
    context.err(`${missing} blocks are known to be missing, and will still be fetched when pinswarm runs\n`)
  }
}

export async function crdtRepair (context: ServiceContext): Promise<void> {
  const { folder, logger } = context
  const onDamage = ({ message }: StoreError): void => {
    context.err(`${message}\nrepairing the store files\n`)
  }
  const outcome = await withFolder(context, async ({ config }) => {
    const { ipfsConnector: ipfs, datastore, consensus: { crdt: { datastoreNamespace: namespace }, raft } } = config
    const path = folder.at(datastore.leveldb.folder)
    if (raft === undefined) await doing('opening the datastore', async () => await refuseForeign(folder, config))
    if (ipfs.kind === 'helia') {
      await doing('repairing the pins of the embedded store', async () => {
        await repairEmbeddedStore(folder.at(ipfs.helia.folder), { onDamage })
      })
    }
    return await doing('repairing the datastore', async () => {
      if (raft === undefined) return countsText(await repairState(path, { namespace, logger, onDamage }))
      // For a Raft peer, repair only the store's files. The command supports Raft peers because the error message for a
      // damaged store suggests running it.
      await repairStore(path, { onDamage })
      return 'The Raft data is checked each time pinswarm starts. If it is damaged, rejoin this server to the cluster.'
    })
  })
  context.out(`Datastore repaired. ${outcome}\n`)
}
