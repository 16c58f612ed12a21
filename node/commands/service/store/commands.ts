/** The `store` commands. Their implementations are imported on demand. */
import { optional, toggle } from '../../cli/flags.ts'
import { command } from '../context.ts'

const store = optional('folder', 'folder of the store, such as helia for a follower (default: from the configuration)')
const ofFolder = { usage: '<folder>', minArguments: 1 } as const

const disk = command({
  summary: 'Spread the embedded store over several disks',
  notes: 'These commands need a store with packs, and also work while the daemon runs.',
  commands: {
    ls: command({
      summary: 'List the disks',
      flags: { json: toggle('print JSON'), store },
      run: async (context) => await (await import('./disks.ts')).listDisks(context, context.flags)
    }),
    add: command({
      summary: 'Also store content in a folder on another disk',
      ...ofFolder,
      flags: { force: toggle('take over the disk of another store, which then loses it'), store },
      notes:
        `Mount the disk first. A running server must confirm that it can write there; otherwise the disk is not added. The
storage limit applies to all disks together. This command also cancels \`disk empty\`.`,
      examples: [['store disk add /mnt/second/pinswarm', 'create this folder, and use it']],
      run: async (context) => await (await import('./disks.ts')).addDisk(context, context.args[0] ?? '', context.flags)
    }),
    empty: command({
      summary: 'Move the content of a disk to the others, and stop using it',
      ...ofFolder,
      flags: { store },
      notes:
        'The exit code is 0 only when no pack is left. If you interrupt the command, the daemon continues; run it again to finish.',
      run: async (context) =>
        await (await import('./disks.ts')).emptyDisk(context, context.args[0] ?? '', context.flags)
    }),
    forget: command({
      summary: 'Give up a lost disk',
      ...ofFolder,
      flags: { force: toggle('give up a disk that is not missing'), store },
      notes:
        'Its content is fetched again from other machines. Nothing on the disk is deleted, so `disk add` can take it back.',
      run: async (context) =>
        await (await import('./disks.ts')).forgetDisk(context, context.args[0] ?? '', context.flags)
    })
  }
})

export const storeCommand = command({
  summary: 'Manage the embedded store',
  commands: {
    accept: command({
      summary: 'Use a replaced disk or a changed folder for the embedded store, and fetch what is missing',
      usage: '[folder]',
      notes:
        `A machine whose store is missing or has another ID reports failed storage. If the disk is only unmounted, mount it instead:
this command would create a new store on the disk below the mount point.

The command deletes nothing, and also works while the daemon runs. [folder] defaults to \`ipfs_connector.helia.folder\`.`,
      run: async (context) => await (await import('./accept.ts')).accept(context, context.args[0])
    }),
    convert: command({
      summary: 'Convert the store to packs, or back to one file per block',
      usage: '<packs|files>',
      minArguments: 1,
      flags: { store },
      notes:
        `The daemon must be stopped. After an interruption, it refuses to start until this command has finished, with either
format.

Exit code 4 means that the store is converted, but that damaged blocks were skipped.`,
      run: async (context) =>
        await (await import('./convert.ts')).convert(context, context.args[0] ?? '', context.flags)
    }),
    disk,
    salvage: command({
      summary: 'Copy the intact blocks of packs into clean CAR files',
      usage: '<output> [pack|folder]…',
      minArguments: 1,
      flags: { store },
      notes:
        `<output> is a new or empty folder. By default, all packs of the store are read, and the daemon must be stopped. The
packs are not changed. The exit code is 4 if anything was damaged or unreadable.`,
      examples: [['store salvage rescued /mnt/old/helia/blocks/packs', 'read an old disk, without any configuration']],
      run: async (context) => await (await import('./salvage.ts')).salvage(context, context.args, context.flags)
    })
  }
})
