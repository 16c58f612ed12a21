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
        `Heads are the newest changes: blocks that no other change builds on. Machines with the same heads and height have the same
pinset. "Dirty" means that blocks are or may be missing; when it runs, pinswarm fetches them from the other machines. The numbers
of files, blocks and missing blocks are printed to stderr.`,
      run: async (context) => await (await import('./crdt.ts')).crdtInfo(context)
    }),
    dot: command({
      summary: 'Write the DAG of changes in Graphviz format',
      flags: { file: outputFile },
      examples: [['state crdt dot | dot -Tsvg > dag.svg', 'render the DAG, if it is not too large']],
      notes: 'Each node is a block, with its height, the last characters of its CID, and the files added and removed.',
      onlyPrints: ({ file }) => file === undefined,
      run: async (context) => await (await import('./crdt.ts')).crdtDot(context, context.flags.file)
    }),
    'mark-dirty': command({
      summary: 'Search for missing blocks at the next start',
      notes:
        `The next start scans all blocks for links to missing blocks, and fetches those from the other machines. Nothing else
changes. If files differ between machines that have the same heads, use \`state crdt repair\`.`,
      run: async (context) => await (await import('./crdt.ts')).crdtMark(context, true)
    }),
    'mark-clean': command({
      summary: 'Mark the state as clean, undoing mark-dirty',
      notes: 'pinswarm still fetches blocks that it already knows are missing.',
      run: async (context) => await (await import('./crdt.ts')).crdtMark(context, false)
    }),
    repair: command({
      summary: 'Repair a damaged store, and rebuild the pinset from its blocks',
      notes:
        `Use this if the store does not open ("is damaged"), or if its pinset differs from that of the other machines. Readable data
is kept, and unreadable database files are moved to the folder "lost" inside the store. Each block is verified against its hash.
Missing blocks are fetched from the other machines when pinswarm runs. A file is lost if its blocks are damaged and no other
machine has it.

The repair needs free space for a second copy of the blocks, and can be run again after an interruption. Consider
backing up the folder first.`,
      run: async (context) => await (await import('./crdt.ts')).crdtRepair(context)
    })
  }
})

export const stateCommand = command({
  summary: 'Manage the pinset while pinswarm is stopped',
  commands: {
    export: command({
      summary: 'Export the pinset, one JSON object per line',
      flags: { file: outputFile },
      onlyPrints: ({ file }) => file === undefined,
      run: async (context) => await (await import('./export.ts')).stateExport(context, context.flags.file)
    }),
    import: command({
      summary: 'Replace the pinset with an export from a file or stdin',
      usage: '[file]',
      flags: {
        force,
        copies: copiesFlag('set the copies of every file'),
        replicationMin: optional('n', 'set the minimum number of copies of every file', 'rmin'),
        replicationMax: optional('n', 'set the maximum number of copies of every file', 'rmax'),
        allocations: optional('peers', 'set the holders of every file to these comma-separated peer IDs', 'allocs')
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
          summary: 'Print the term and index of the last entry, the number of files, and the voters',
          run: async (context) => await (await import('./raft.ts')).raftInfo(context)
        })
      }
    }),
    crdt
  }
})
