/** `pinswarm name put`. */
import { basename, resolve } from 'node:path'
import { storesAttributes } from '../../../../src/content/adder/attributes.ts'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { command, toggle, UsageError } from '../command.ts'
import { requireName } from '../lookup/requests.ts'
import { walkFlags } from '../upload/local-walk.ts'
import { releaseOf, requireAbility, storingAttributes } from '../upload/release.ts'
import { versionFlags } from './flags.ts'
import { openLocal } from './local-source.ts'
import { destinationOf, editName } from './path-edit.ts'
import { findKept, placedEntries } from './put-entries.ts'
import { isSite } from './site-checks.ts'
import { StoredPaths } from './stored-paths.ts'
import { printNewCidsWarning } from './upload-version.ts'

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

A file replaces the file at its path. A folder is merged with the folder at its path, and nothing is removed. A file whose bytes are already there keeps its CID, unless modes or times are to be stored. Dotfiles and the folders of pinswarm are treated as by \`publish\`.`,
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
    await editName(context, state, async (before) => {
      const { current } = before
      const stored = new StoredPaths(context, current)
      const top = await destinationOf(target, sourceName, content.kind === 'file' ? stored : undefined)
      const placed = { content, totals, top }
      const everything = { kept: new Set<string>(), uploaded: totals }
      const unchanged = hasAttributes && !current.shared ? everything : await findKept(context, placed, stored)
      const { kept, uploaded } = hasAttributes ? everything : unchanged
      const check = async (version: NameVersion): Promise<void> => {
        const now = new StoredPaths(context, version)
        for (const path of hasAttributes ? Array.from(unchanged.kept, (each) => pathBelow(top, each)) : []) {
          const isSame = (await now.cidAt(path))?.equals(await stored.cidAt(path)) === true
          if (isSame || await stored.folderAt(path) !== undefined) continue
          return printNewCidsWarning(context, before, version, true)
        }
      }
      const links: string[] = []
      for await (const { kind, relative } of isSite(state.name) ? content.paths() : []) {
        if (kind === 'symlink') links.push(pathBelow(top, relative))
      }
      return {
        source: () => ({ kind: 'edit', entries: placedEntries(placed, kept) }),
        uploaded,
        links,
        check,
        options: {
          size: uploaded.bytes,
          refuseShrink: !flags.allowShrink,
          preserveMode: flags.preserveMode || undefined,
          preserveMtime: flags.preserveMtime || undefined
        }
      }
    })
    walk.requireUnmodified('the version', 'Run the command again')
  }
})
