/** Defines the `state` commands of `ipfs-cluster-service`. */
import { optional, toggle } from '../../cli/flags.ts'
import { copiesFlag } from '../../copies.ts'
import { command } from '../context.ts'
import { outputFile } from '../flags.ts'

const force = toggle('do not ask for confirmation', 'f')

const crdt = command({
  summary: 'Inspect and repair the CRDT state',
  commands: {
    info: command({
      summary: 'Print the heads, the height and whether blocks are missing',
      notes:
        `Heads are the newest changes: blocks that no other change builds on. Peers with the same heads and height have the same
pinset. "Dirty" means that blocks are or may be missing; the running peer fetches them from the other peers. The numbers
of pins, blocks and missing blocks are printed to stderr.`,
      run: async (context) => await (await import('./crdt.ts')).crdtInfo(context)
    }),
    dot: command({
      summary: 'Write the DAG of changes in Graphviz format',
      flags: { file: outputFile },
      examples: [['state crdt dot | dot -Tsvg > dag.svg', 'render the DAG, if it is not too large']],
      notes: 'Each node is a block, with its height, the last characters of its CID, and the pins added and removed.',
      run: async (context) => await (await import('./crdt.ts')).crdtDot(context, context.flags.file)
    }),
    'mark-dirty': command({
      summary: 'Make the peer search for missing blocks at its next start',
      notes:
        `The next start scans all blocks for links to missing blocks, and fetches those from the other peers. Nothing else
changes. If pins differ between peers that have the same heads, use \`state crdt repair\`.`,
      run: async (context) => await (await import('./crdt.ts')).crdtMark(context, true)
    }),
    'mark-clean': command({
      summary: 'Mark the state as clean, undoing mark-dirty',
      notes: 'The peer still fetches blocks that it already knows are missing.',
      run: async (context) => await (await import('./crdt.ts')).crdtMark(context, false)
    }),
    repair: command({
      summary: 'Repair a damaged store, and rebuild the pinset from its blocks',
      notes:
        `Use this if the store does not open ("is damaged"), or if its pinset differs from that of the other peers. Readable data
is kept, and unreadable files are moved to the folder "lost" inside the store. Each block is verified against its hash.
Missing blocks are fetched from the other peers when the peer runs. A pin is lost if its blocks are damaged and no other
peer has it.

The repair needs free space for a second copy of the blocks, and can be run again after an interruption. Consider
backing up the folder first.`,
      run: async (context) => await (await import('./crdt.ts')).crdtRepair(context)
    })
  }
})

export const stateCommand = command({
  summary: 'Manage the pinset of a stopped peer',
  commands: {
    export: command({
      summary: 'Export the pinset, one JSON object per line',
      flags: { file: outputFile },
      run: async (context) => await (await import('./export.ts')).stateExport(context, context.flags.file)
    }),
    import: command({
      summary: 'Replace the pinset with an export from a file or stdin',
      usage: '[file]',
      flags: {
        force,
        copies: copiesFlag('set the copies of every pin'),
        replicationMin: optional('n', 'set the minimum replication factor of every pin', 'rmin'),
        replicationMax: optional('n', 'set the maximum replication factor of every pin', 'rmax'),
        allocations: optional('peers', 'set the allocations of every pin to these comma-separated peer IDs', 'allocs')
      },
      run: async (context) => await (await import('./import.ts')).stateImport(context, context.args[0], context.flags)
    }),
    cleanup: command({
      summary: 'Remove the pinset',
      flags: { force },
      run: async (context) => await (await import('./cleanup.ts')).stateCleanup(context, context.flags.force)
    }),
    raft: command({
      summary: 'Inspect the Raft log',
      commands: {
        info: command({
          summary: 'Print the term and index of the last entry, the number of pins, and the voters',
          run: async (context) => await (await import('./raft.ts')).raftInfo(context)
        })
      }
    }),
    crdt
  }
})
