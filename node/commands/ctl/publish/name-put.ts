/** `pinswarm name put`. */
import { basename, resolve } from 'node:path'
import type { UploadEntry } from '../../../../src/api/multipart/writer.ts'
import { storesAttributes } from '../../../../src/content/adder/attributes.ts'
import { command, toggle, UsageError } from '../command.ts'
import { requireName } from '../lookup/requests.ts'
import { walkFlags } from '../upload/local-walk.ts'
import { releaseOf, requireAbility, storingAttributes } from '../upload/release.ts'
import { versionFlags } from './flags.ts'
import { openLocal } from './local-source.ts'
import { destinationOf, editName, folderFinder } from './path-edit.ts'

const putFlags = {
  ...versionFlags,
  ...walkFlags,
  allowShrink: toggle('accept an empty folder, or a result of less than half the size of the current version')
} as const

export const put = command({
  usage: '<NAME> <folder|file> [PATH]',
  minArguments: 2,
  description:
    `Adds a file or folder of this computer to a name, as a new version. You do not need the rest of the name's content, and all other files keep their CIDs.

PATH is the place inside the name, by default the name of the source in the top folder. If PATH ends with a slash, the source goes into that folder. So does a file if PATH is an existing folder. Missing folders are created.

A file replaces the file at its path. A folder is merged with the folder at its path, and nothing is removed. Dotfiles and the folders of pinswarm are treated as by \`publish\`.`,
  examples: [
    ['name put docs report.pdf', 'add a file to the top folder'],
    ['name put photos ./trip 2026/', 'add a folder as 2026/trip'],
    ['name put site:example.com new.html index.html --share', 'replace one page of a website']
  ],
  flags: putFlags,
  run: async (context) => {
    const { args: [name, source = '', target = '/'], flags } = context
    if (source === '') throw new UsageError('the source is empty. To add the files of the current folder, use "."')
    const state = await requireName(context, name)
    const hasAttributes = storesAttributes(flags)
    if (hasAttributes) requireAbility(context, await releaseOf(context), ['older', '0.4.0'], storingAttributes)
    const { walk, content, totals } = await openLocal(context, source, state)
    // As for cp, `.` and `folder/.` stand for the entries of the folder.
    const sourceName = basename(source) === '.' ? '' : basename(resolve(source))
    await editName(context, state, async ({ current }) => {
      const find = folderFinder(context, current)
      const top = await destinationOf(target, sourceName, content.kind === 'file' ? find : undefined)
      async function* entries (): AsyncGenerator<UploadEntry> {
        if (content.kind === 'folder' && !hasAttributes && await find(top) === undefined) {
          yield { kind: 'directory', path: top }
        }
        for await (const entry of content.entries()) {
          const path = [top, entry.path].filter((part) => part !== '').join('/')
          // An entry for an existing folder would clear its mode and its modification time.
          if (entry.kind !== 'directory' || hasAttributes || await find(path) === undefined) yield { ...entry, path }
        }
      }
      return {
        source: () => ({ kind: 'edit', entries: entries() }),
        uploaded: totals,
        options: {
          size: totals.bytes,
          refuseShrink: !flags.allowShrink,
          preserveMode: flags.preserveMode || undefined,
          preserveMtime: flags.preserveMtime || undefined
        }
      }
    })
    walk.requireUnmodified('the version', 'Run the command again')
  }
})
