/** The flags with which a command reads a backup instead of the cluster. */
import { type CommandContext, integer, optional, UsageError, type Values } from '../command.ts'

export const snapshotFlag = integer('a number from `restore --snapshots`, to use that snapshot instead of the latest')

export const backupFlags = {
  backup: optional('folder', 'read this backup instead of the cluster; no machine needs to run'),
  snapshot: { ...snapshotFlag, help: `with --backup, ${snapshotFlag.help}` }
} as const

/**
 * Adds `--backup` support to a command: returns the `isOffline` and `run` members of its definition. If the flag is
 * given, `run` receives the open backup as `context.backup`.
 */
export const readingBackup = <F extends typeof backupFlags>(run: (context: CommandContext<F>) => Promise<void>) => ({
  isOffline: ({ backup }: Values<typeof backupFlags>): boolean => backup !== undefined,
  run: async (context: CommandContext<F>): Promise<void> => {
    const { backup: folder, snapshot } = context.flags as Values<typeof backupFlags>
    if (folder === '') throw new UsageError('--backup needs the folder of a backup')
    if (folder === undefined && snapshot !== 0) throw new UsageError('--snapshot needs --backup')
    if (folder === undefined) return await run(context)
    const { withBackup } = await import('./open-backup.ts')
    await withBackup(context, folder, snapshot, async (backup) => await run({ ...context, backup }))
  }
})
