/** `pinswarm name put`. */
import { statSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { storesAttributes } from '../../../../src/content/adder/attributes.ts'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import { previewMerge } from '../../../../src/content/versions/merge/preview.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { explainRefusal, localAuthor } from '../../../client/merge-heads.ts'
import { acceptNameCipher, newNameCipher, saveNameCipher, useIdentities } from '../../../client/name-keys.ts'
import { note } from '../../../client/notes.ts'
import { StoredPaths } from '../../../client/stored-paths.ts'
import { allowedHidden, publishOptionsOf } from '../../../client/version-options.ts'
import { rootOf } from '../../../client/versions.ts'
import { realPathOf } from '../../../folders/disk/files.ts'
import { requireUnmixed } from '../../../folders/disk/key-files.ts'
import { type AttributeFlags, LocalWalk } from '../../../folders/disk/local-walk.ts'
import { type PutCipher, requireRecipients } from '../../../folders/put/cipher.ts'
import { placedEntries, placeEntries, type Placement, totalsOf } from '../../../folders/put/placements.ts'
import { SourceScopes } from '../../../folders/record/source-scope.ts'
import { attributeWarnings, resolveAttributes } from '../../../folders/send/attributes.ts'
import { warnOfStoredKeys } from '../../../folders/send/key-reports.ts'
import { isSite } from '../../../folders/send/site-checks.ts'
import { checkSources, type OpenSource, openSource, walkPolicy } from '../../../folders/send/source.ts'
import { recipientsFlag } from '../../recipients-flag.ts'
import { command, type CommandContext, toggle, UsageError, type Values } from '../command.ts'
import { printNotes } from '../commands/share/targets.ts'
import { decryptFlags, decryptionOf } from '../decrypt-flags.ts'
import { hasTerminal } from '../lists/lists.ts'
import { findGivenName } from '../lookup/requests.ts'
import { withoutPrefix } from '../lookup/resolve.ts'
import { sourceFlags, versionFlags } from '../publish/flags.ts'
import { printNewCidsWarning } from '../publish/print-plan.ts'
import { destinationOf, editName, isWrittenAsFolder, type PathEdit } from './path-edit.ts'
import { requireInCurrent } from './put-confirmation.ts'
import { askToReplace, nameToCreate } from './put-questions.ts'
import { previewPlacements, printPlacements, replacedPaths } from './put-report.ts'

const cipherFlags = {
  encryptTo: recipientsFlag('give all keys of the name'),
  hideNames: toggle('with --encrypt-to, create a name that also hides its file names'),
  identity: { ...decryptFlags.identity, help: 'with --encrypt-to, a key file with which to recognize stored files' }
} as const

async function cipherOf (flags: Values<typeof cipherFlags> & { readonly share: boolean }): Promise<PutCipher> {
  if (flags.encryptTo.length === 0) {
    if (flags.identity.length > 0) throw new UsageError('--identity needs --encrypt-to')
    if (flags.hideNames) throw new UsageError('--hide-names needs --encrypt-to')
    return {}
  }
  if (flags.share) throw new UsageError('an encrypted name cannot be shared. Give either --encrypt-to or --share')
  const encryption = await (await import('../../../folders/disk/encryption.ts')).encryptionTo(flags.encryptTo)
  return { encryption, decryption: await decryptionOf(flags) }
}

const putFlags = {
  keepBoth: toggle('replace nothing; store a file under another name if a different one is at its path'),
  yes: toggle('do not ask before replacing files or creating the name', 'y'),
  dryRun: toggle('list what would be added and replaced, and publish nothing'),
  ...versionFlags,
  ...sourceFlags,
  ...cipherFlags,
  allowShrink: toggle('accept an empty folder, or a result of less than half the size of the current version')
} as const
type Context = CommandContext<typeof putFlags> & { readonly cipher: PutCipher }

/** Splits the arguments after the name into the sources and their destination. */
function splitArguments ([, first = '', ...rest]: readonly string[]) {
  const [paths, target = '/'] = [[first, ...rest.slice(0, -1)] as const, rest.at(-1)]
  if (paths.includes('')) throw new UsageError('the source is empty. To add the files of the current folder, use "."')
  if (paths.length === 1 || isWrittenAsFolder(target)) return { paths, target }
  throw new UsageError('several sources need a destination that ends with a slash. For the top folder, add "/"')
}

function isLocalFile (path: string): boolean {
  try {
    return statSync(path).isFile()
  } catch {
    return false
  }
}

async function openSources (
  context: Context,
  paths: readonly string[],
  state: NameState | undefined,
  attributes: AttributeFlags
) {
  const { args: [text = ''], flags, cipher } = context
  const options = { ...flags, hidden: allowedHidden(flags, state) }
  const walk = await LocalWalk.of({ ...flags, ...attributes }, walkPolicy(options))
  const scopes = new SourceScopes(context, {
    name: state?.name ?? withoutPrefix(text).normalize(),
    state,
    isEncrypted: cipher.encryption !== undefined,
    allowPlaintext: flags.allowPlaintext
  })
  const sources: OpenSource[] = []
  for (const path of paths) sources.push(await openSource(walk, path, await scopes.open(realPathOf(path))))
  note(context, ...await walk.keys.ownKeyWarnings(cipher.encryption?.recipients))
  checkSources(context, walk, sources, options)
  return { walk, sources, scopes }
}

/** Decides where the sources go in a state of the name. */
async function plan (
  context: Context,
  sources: readonly OpenSource[],
  target: string,
  state: NameState | undefined,
  keepBoth: boolean
) {
  requireRecipients(context, context.cipher, state)
  const stored = state && new StoredPaths(context, state.current)
  const placed = await Promise.all(sources.map(async ({ path, content, totals }) => {
    // As for cp, `.` and `folder/.` stand for the entries of the folder.
    const name = basename(path) === '.' ? '' : basename(resolve(path))
    return { content, totals, top: await destinationOf(target, name, stored, content.kind === 'file') }
  }))
  const keyFiles = placed.flatMap(({ top }, at) => sources[at]?.keyFiles.map((path) => pathBelow(top, path)) ?? [])
  await warnOfStoredKeys(context, keyFiles, state?.current, true)
  const label = keepBoth ? { author: localAuthor(context.flags.share), time: Date.now() } : undefined
  return { stored, placements: await placeEntries(context, placed, stored, label, context.cipher) }
}

/** Warns if stored attributes have given unchanged files of a shared name new CIDs. */
async function warnOfNewCids (
  context: Context,
  placements: readonly Placement[],
  state: NameState,
  version: NameVersion
) {
  const now = new StoredPaths(context, version)
  for (const { found, path, effect, before } of placements) {
    if (effect !== 'present' || found.kind === 'directory' || before?.equals(await now.cidAt(path)) === true) continue
    return printNewCidsWarning(context, state, version, true)
  }
}

function editOf (
  context: Context,
  name: string,
  placements: readonly Placement[],
  state: NameState | undefined
): PathEdit {
  const { flags, cipher: { encryption } } = context
  // An inherited setting leaves present entries alone, because a later copy of a file often has a wrong date.
  const hasAttributes = storesAttributes(flags)
  const sent = placements.filter(({ effect }) => hasAttributes || effect !== 'present')
  const uploaded = totalsOf(sent)
  return {
    source: () => ({
      kind: state === undefined ? 'folder' : 'edit',
      entries: encryption?.encryptEntries(placedEntries(sent)) ?? placedEntries(sent)
    }),
    uploaded,
    links: placements.flatMap(({ found, path }) => isSite(name) && found.kind === 'symlink' ? path : []),
    check: async (version) => {
      printPlacements(context, placements, state, version)
      if (hasAttributes && state?.current.shared === true) await warnOfNewCids(context, placements, state, version)
    },
    options: {
      size: encryption?.sizeOf(uploaded) ?? uploaded.bytes,
      recipientsHash: encryption?.recipientsHash,
      allowKeys: flags.share ? flags.allowKeys : undefined,
      refuseShrink: !flags.allowShrink
    }
  }
}

async function run (context: Context): Promise<void> {
  const { args, args: [text = ''], flags, cipher } = context
  const { paths, target } = splitArguments(args)
  useIdentities(context, cipher.decryption)
  const state = await findGivenName(context, text)
  requireRecipients(context, cipher, state)
  const nameCipher = state === undefined && flags.hideNames && cipher.encryption
    ? await newNameCipher(context, cipher.encryption)
    : undefined
  if (state === undefined) requireUnmixed(cipher.encryption?.recipients ?? [])
  const attributes = await resolveAttributes(context, flags, state)
  const { walk, sources, scopes } = await openSources(context, paths, state, attributes.flags)
  const modes = sources.map(({ content }) => [content, content.useAttributes(attributes)] as const)
  const { name, suggestion } = state === undefined
    ? await nameToCreate(context, text, { isConfirmed: flags.yes, isDryRun: flags.dryRun })
    : { name: state.name, suggestion: '' }
  // If a pattern such as *.jpg matches two files, the second one is taken for the destination.
  const mayBeTwo = sources[0]?.content.kind === 'file' && isLocalFile(target) && resolve(target) !== resolve(paths[0])
  if (mayBeTwo) {
    note(context, `${target} is taken as the destination. To put both files, end the command with "/".`)
  }
  let { keepBoth } = flags
  if (flags.dryRun) {
    if (state === undefined) note(context, `This would create the name ${name}${suggestion}`)
    else if (state.conflicts.length > 0) {
      await previewMerge((version) => rootOf(context, version), state, context.signal).catch(
        explainRefusal(context, name)
      )
      note(context, `This would first merge the conflicts of ${name}. The list ignores their files.`)
    }
    const planned = await plan(context, sources, target, state, keepBoth)
    const options = { ...publishOptionsOf(flags, state), recipientsHash: cipher.encryption?.recipientsHash }
    return await previewPlacements(context, name, { ...planned, state, options })
  }
  await scopes.remember()
  const isOneFile = sources.length === 1 && sources[0]?.content.kind === 'file' && !mayBeTwo
  const asks = hasTerminal() && !flags.yes && !isOneFile
  /** The files that the command may replace. One that someone else stores in the meantime is not among them. */
  let approved: Set<string> | undefined
  if (nameCipher !== undefined) await saveNameCipher(context, nameCipher)
  const { edit, version } = await editName(context, name, state, async (before) => {
    if (flags.hideNames && before !== undefined && before.current.nameKey === undefined) {
      throw new UsageError(`${JSON.stringify(name)} has visible file names. To convert it, use "publish --hide-names"`)
    }
    let { placements } = await plan(context, sources, target, before, keepBoth)
    const keys = placements.flatMap((each) => each.effect === 'replaced' ? `${each.before}/${each.path}` : [])
    approved ??= new Set(asks ? [] : keys)
    if (!keys.every((key) => approved?.has(key))) {
      const isCompared = !placements.some(({ isUncompared }) => isUncompared)
      keepBoth = !asks || await askToReplace(context, replacedPaths(placements), isCompared) === 'keep'
      if (keepBoth) placements = (await plan(context, sources, target, before, true)).placements
      for (const key of keys) approved.add(key)
    }
    const stored = before && new StoredPaths(context, before.current)
    for (const [content, each] of modes) {
      const paths = new Map(
        placements.flatMap(({ found, ...at }) => at.content === content ? [[found.relative, at.path]] : [])
      )
      each.sources = { replacedBy: async (path) => await stored?.nodeAt(paths.get(path) ?? path) }
    }
    const prepared = editOf(context, name, placements, before)
    const check = async (published: NameVersion): Promise<void> => {
      if (before === undefined) {
        await acceptNameCipher(context, name, nameCipher)
        note(context, `Created the name ${name}${suggestion}`)
      }
      printNotes(context, attributeWarnings(attributes, published))
      await prepared.check?.(published)
    }
    return {
      ...prepared,
      options: { ...prepared.options, ...attributes.options, ...!before && { nameCipher } },
      check,
      placements
    }
  })
  if (flags.wait) await requireInCurrent(context, version, edit.placements, cipher)
  walk.requireUnmodified('the version', 'Run the command again')
  if (flags.wait) walk.keys.requireNoneLeftOut()
}

export const put = command({
  usage: '<NAME> <folder|file>… [PATH]',
  minArguments: 2,
  description:
    `Adds files or folders of this computer to a name, as a new version. You do not need the rest of the name's content, and all other files keep their CIDs. A name that does not exist is created.

PATH is the place inside the name, by default the name of the source in the top folder. If PATH ends with a slash, the source goes into that folder. So does a file if PATH is an existing folder. Several sources need a PATH that ends with a slash. Missing folders are created.

A file replaces the file at its path, unless you give --keep-both. A folder is merged with the folder at its path, and nothing is removed. Each replaced file is named. On a terminal, a folder or several sources replace files only after a confirmation.

A file whose bytes are already there keeps its CID, unless you give --preserve-mode or --preserve-mtime. Dotfiles, private keys and the folders of pinswarm are treated as by \`publish\`.

Encryption does not hide sizes, and does not prove who wrote a file. A name that this command creates hides its file names only with --hide-names. An encrypted name needs --encrypt-to with all of its public keys. The option can create an encrypted name, but only \`publish\` encrypts an existing one. Without --identity, every stored file counts as different.

With --wait, the exit code is 0 only if the files are in the current version at the end.`,
  examples: [
    ['name put docs report.pdf', 'add a file to the top folder'],
    ['name put photos ./trip 2026/', 'add a folder as 2026/trip'],
    ['name put photos a.jpg b.jpg 2026/ --keep-both --wait', 'add several files, and replace none'],
    ['name put taxes 2026.pdf --encrypt-to age1ql3z…', 'add a file to an encrypted name'],
    ['name put site:example.com new.html index.html --share', 'replace one page of a website']
  ],
  flags: putFlags,
  run: async (context) => await run({ ...context, cipher: await cipherOf(context.flags) })
})
