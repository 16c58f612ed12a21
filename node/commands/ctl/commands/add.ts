/** `ipfs-cluster-ctl add`. */
import { CID } from 'multiformats/cid'
import type { AddRequest } from '../../../../src/api/client/requests/query.ts'
import { hasOwnPin } from '../../../../src/api/client/wait.ts'
import type { UploadEntry } from '../../../../src/api/multipart/writer.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import type { ExistingPin } from '../../../../src/content/adder/adder.ts'
import { storesAttributes } from '../../../../src/content/adder/attributes.ts'
import { profileNames } from '../../../../src/content/adder/profiles.ts'
import { endedExpiryNote, keptExpiryNote } from '../../../../src/model/pin/kept-options.ts'
import { namesTogether } from '../../../../src/model/pin/name-matching.ts'
import { isShared } from '../../../../src/model/pin/sharing.ts'
import { note } from '../../../client/notes.ts'
import { warnOfPlaintext } from '../../../client/plaintext-warning.ts'
import { olderText, releaseOf, requireAbility, storingAttributes } from '../../../client/release.ts'
import { isShortUpload } from '../../../client/send-version.ts'
import { requireUnmixed } from '../../../folders/disk/key-files.ts'
import { LocalWalk } from '../../../folders/disk/local-walk.ts'
import { SourceScopes } from '../../../folders/record/source-scope.ts'
import { recipientsFlag } from '../../recipients-flag.ts'
import type { CommandContext, Values } from '../command.ts'
import { command, ifGiven, integer, text, toggle, UsageError } from '../command.ts'
import { duration } from '../flags/duration.ts'
import { pinFlags, pinRequest } from '../flags/pin-options.ts'
import { walkFlags } from '../flags/walk.ts'
import { sameNameNote } from '../lookup/resolve.ts'
import { prettyJson } from '../output.ts'
import { uploadBar } from '../progress/progress.ts'
import { repairCopies } from '../repair-copies.ts'
import { entriesOf, isUrl, linkWarning, sizeOf, sourcesOf } from '../upload/upload.ts'
import { warnIfShort } from '../verdict.ts'
import { waitUntilSafe } from '../wait.ts'

const { copies, replicationMin, replicationMax, allocations, name, expireIn, metadata } = pinFlags
const flags = {
  recursive: toggle('add directories recursively', 'r'),
  quiet: toggle('print only CIDs', 'q'),
  quieter: toggle('print only the root CID', 'Q'),
  noStream: toggle('with `--enc json`, print the results as one array when the add is complete'),
  local: toggle(
    'upload blocks only to the contacted machine, which is faster. The other machines fetch the blocks later'
  ),
  name,
  copies,
  replicationMin,
  replicationMax,
  expireIn,
  metadata,
  allocations,
  noPin: toggle('store the blocks without pinning them'),
  wait: toggle(
    'wait until enough machines have stored the content. pinswarm exits with 4 if no online machine can take a missing copy, or confirm it'
  ),
  waitTimeout: duration('timeout for --wait, such as 30s or 5m (default: none)', 'wt'),
  wrapWithDirectory: toggle('wrap the content in a directory to preserve its name; implied with several paths', 'w'),
  format: text('unixfs|car', 'build a UnixFS DAG, or import a CAR file unchanged (default: unixfs)'),
  profile: text(
    profileNames.join('|'),
    'produce the same CIDs as kubo with this import profile. It sets the defaults of the options below (default: unixfs-v0-2015)'
  ),
  layout: text('balanced|trickle', 'DAG layout of files (default: balanced)'),
  hidden: toggle('include directory entries whose names start with a dot', 'H'),
  ...walkFlags,
  skipUnreadable: toggle(
    'report and skip entries that cannot be read, and add the rest. With --wait, the exit code is then 1'
  ),
  encryptTo: recipientsFlag('can be repeated. Names and sizes stay visible'),
  chunker: text('chunker', 'size-<bytes>, rabin-<min>-<avg>-<max> or buzhash (default: size-262144)', 's'),
  rawLeaves: ifGiven(toggle('use raw blocks for leaf nodes')),
  cidVersion: ifGiven(integer('CID version; 1 implies --raw-leaves')),
  nocopy: toggle(
    'when adding a URL, store a reference to it instead of its content. Requires the IPFS filestore; implies --raw-leaves'
  ),
  hash: text('name', 'hash function; a value other than sha2-256 implies `--cid-version 1` (default: sha2-256)')
} as const
type AddFlags = Values<typeof flags>

function requestOf (given: AddFlags, paths: readonly string[]): AddRequest {
  const isCar = given.format === 'car'
  if (isCar && (paths.length > 1 || given.wrapWithDirectory)) {
    throw new UsageError('only a single CAR file can be added and wrap-with-directory is not supported')
  }
  if (given.encryptTo.length > 0 && (isCar || given.nocopy)) {
    throw new UsageError('--encrypt-to cannot be combined with --format car or --nocopy, which store content unchanged')
  }
  if (given.nocopy && !paths.every(isUrl)) throw new UsageError('nocopy option is only valid for URLs')
  const profile = profileNames.find((known) => known === given.profile)
  if (given.profile !== '' && profile === undefined) {
    throw new UsageError(`--profile must be ${profileNames.join(' or ')}`)
  }
  if (profile !== undefined && isCar) throw new UsageError('--profile cannot be combined with --format car')
  const isV1Profile = profile === 'unixfs-v1-2025'
  const chosenVersion = given.cidVersion ?? (isV1Profile ? 1 : 0)
  const cidVersion = chosenVersion === 0 && given.hash !== '' && given.hash !== 'sha2-256' ? 1 : chosenVersion
  if (cidVersion !== 0 && cidVersion !== 1) {
    throw new UsageError(`bad CID Version: unknown CID version: ${cidVersion}`)
  }
  const hasAttributes = storesAttributes(given)
  if (hasAttributes && (given.rawLeaves === true || given.nocopy || isCar)) {
    throw new UsageError(
      '--preserve-mode and --preserve-mtime cannot be combined with --raw-leaves, --nocopy or --format car'
    )
  }
  const impliesRawLeaves = (cidVersion > 0 || isV1Profile) && !hasAttributes
  // Without a profile, CID version 1 overrides `--raw-leaves=false`, as in the Go implementation.
  const rawLeaves = profile === undefined
    ? given.rawLeaves === true || impliesRawLeaves
    : given.rawLeaves ?? impliesRawLeaves
  return {
    ...pinRequest(given, Date.now()),
    profile,
    // `format` and `layout` are cast without validation, because the server reports unknown values.
    format: given.format as AddRequest['format'],
    layout: given.layout as AddRequest['layout'],
    chunker: given.chunker,
    hash: given.hash,
    cidVersion,
    rawLeaves: rawLeaves || given.nocopy,
    preserveMode: given.preserveMode || undefined,
    preserveMtime: given.preserveMtime || undefined,
    wrapWithDirectory: given.wrapWithDirectory || (paths.length > 1 && !isCar),
    local: given.local,
    noPin: given.noPin,
    nocopy: given.nocopy,
    streamChannels: !given.noStream
  }
}

/**
 * Adapts the request if the peer is an older release that would ignore some of the request's options. `entries` is an
 * extra pass over the input, for computing its CID, and is undefined if the input can be read only once.
 */
async function forPeer (
  context: CommandContext<typeof flags>,
  request: AddRequest,
  entries: AsyncIterable<UploadEntry> | undefined
): Promise<AddRequest> {
  const hasAttributes = storesAttributes(request)
  const hasNewProfile = request.profile === 'unixfs-v1-2025'
  if (request.keepOptions !== true && !hasAttributes && !hasNewProfile) return request
  const release = await releaseOf(context)
  if (hasAttributes) requireAbility(context, release, ['older'], storingAttributes)
  if (hasNewProfile) requireAbility(context, release, ['older', '0.4.0'], 'apply this profile')
  const mayShorten = release === '0.4.0' && request.expireAt !== undefined
  if (request.keepOptions !== true || (release !== 'older' && !mayShorten)) return request
  if (entries === undefined) {
    const loss = mayShorten ? 'its expiry is replaced' : 'its options are replaced'
    context.err(`warning: ${olderText}. If the content is already stored, ${loss}\n`)
    return request
  }
  const { withExistingOptions } = await import('../upload/fallback.ts')
  return await withExistingOptions(context, entries, request)
}

function alreadyStored (
  { cid, name, keptOwner, keptExpiry, endedExpiry, wasLost }: ExistingPin,
  newName: string
): string {
  const renamed = keptOwner === true
    ? '. It has another owner, so it keeps its name and loses no copies'
    : newName === '' || newName === name
    ? ''
    : `, now named ${newName}`
  return [
    wasLost === true
      ? `${name || cid} had no reachable copy, and is stored again${renamed}`
      : `already stored${name === '' ? '' : ` as ${name}`}${renamed}`,
    ...keptExpiry === true ? [keptExpiryNote(cid)] : [],
    ...endedExpiry === true ? [endedExpiryNote(cid)] : []
  ].map((line) => `${printable(line)}\n`).join('')
}

function hiddenNote ({ hidden }: LocalWalk): string {
  const folders = [...hidden.values()].filter(({ kind }) => kind === 'directory').length
  const counts = [[hidden.size - folders, 'hidden file'], [folders, 'hidden folder']] as const
  const texts = counts.flatMap(([count, noun]) => count === 0 ? [] : plural(count, noun))
  return texts.length === 0 ? '' : `skipped ${texts.join(' and ')}. Use -H to include hidden files\n`
}

async function printOne (added: JsonObject, given: AddFlags, out: CommandContext<typeof flags>['out']): Promise<void> {
  const cid = asText(added['cid'], 'cid')
  await out.value(
    added,
    ({ name }) => given.quiet || given.quieter ? `${cid}\n` : `added ${cid} ${asText(name, 'name')}\n`
  )
}

export const add = command({
  usage: '<path>…',
  description:
    `Adds files and directories to the cluster. Blocks are sent to the allocated machines that are online as they are read.
Pass --wait before you delete the original.

A path can be a file, a directory (with -r), an HTTP(S) URL, or \`-\` for stdin. A symbolic link is stored as a link, without its target. Below a directory, the folders of pinswarm, its stores and its backups are skipped, as are the temporary files of \`get\`. A file that holds an age private key is skipped too, and is refused as a path, unless you give --allow-keys.

Every member of the cluster can read the content, unless you give --encrypt-to. Without that option, an encrypted folder below a directory is left out. Encryption does not hide the names and sizes of files, and does not prove who wrote a file.

Without --name, \`pinswarm add\` names the content after its path. The \`ctl\` program leaves it unnamed, as in Go.

If the content is already stored, \`pinswarm add\` keeps its name, metadata, sharing and copies, unless flags change
them. It never shortens the file's life: without --expire-in, the file no longer expires, and otherwise the later expiry applies. The \`ctl\` program replaces all options, as in Go.`,
  examples: [
    ['add report.pdf', 'add a file'],
    ['add -r --name photos ~/photos', 'add a directory, under another name'],
    ['add -r -H --exclude .git --ignore-file app/.gitignore app', 'add a project with its hidden files'],
    ['add -r -Q site', 'print only the root CID, for scripts'],
    ['add --copies 2-3 data.bin', 'store two to three copies'],
    ['add --encrypt-to age1ql3z… taxes.pdf', 'hide the content from the machines that store it'],
    ['add - < backup.tar', 'read from stdin']
  ],
  flags,
  run: async (context) => {
    const { client, args, flags: given, out, signal, err } = context
    if (args.length === 0) throw new UsageError('need at least one path')
    const request = requestOf(given, args)
    const encryption = given.encryptTo.length === 0
      ? undefined
      : await (await import('../../../folders/disk/encryption.ts')).encryptionTo(given.encryptTo)
    requireUnmixed(encryption?.recipients ?? [])
    const isPinswarm = context.program === 'pinswarm'
    const walk = await LocalWalk.of(given, { includesHidden: () => given.hidden, skipUnreadable: given.skipUnreadable })
    const stdinName = given.name || 'stdin'
    const scopes = new SourceScopes(context, { ...given, name: '', isEncrypted: encryption !== undefined })
    const sources = await sourcesOf(args, {
      stdinName,
      recursive: given.recursive,
      isPinswarm,
      walk,
      scopes,
      allowKeys: given.allowKeys
    })
    // `ipfs-cluster-ctl` leaves the pin without a name, as the Go program does.
    const named = isPinswarm ? sources.filter(({ path }) => path !== '-') : []
    const pinName = given.name === '' ? namesTogether(named.map((source) => source.name.toWellFormed())) : given.name
    const size = await sizeOf(sources, encryption?.sizeOf)
    const existing = new Map<string, ExistingPin>()
    const onExisting = (pin: ExistingPin): void => {
      existing.set(pin.cid, pin)
      if (isPinswarm || !pin.shared || isShared({ cid: pin.cid, metadata: request.metadata ?? null })) return
      bar?.clear()
      err(
        `warning: ${
          printable(pin.name || pin.cid)
        } is no longer shared, because add replaced its options. To share it again, run: pinswarm share ${
          printable(pin.cid)
        }\n`
      )
    }
    // Do not ask to keep the options of an existing pin when encrypting: the ciphertext differs each time, so no such
    // pin exists.
    const keep = isPinswarm && !given.noPin && encryption === undefined
      ? { keepOptions: true, keepName: given.name === '' }
      : {}
    const adapted = await forPeer(
      context,
      { ...request, ...keep, name: pinName, size, onExisting },
      size === undefined ? undefined : entriesOf(sources, signal, { isUpload: false })
    )
    if (isPinswarm && encryption === undefined) await warnOfPlaintext(context)
    const bar = uploadBar(size, err, given.quiet || given.quieter)
    // Text output is held back until the response ends, which confirms that the entries are stored: the peer reports
    // each entry earlier, as soon as it has hashed it. Only JSON output is printed as the entries arrive.
    const isStreamed = out.encoding === 'json' && !given.noStream
    const added: JsonObject[] = []
    const roots = new Map<string, string>()
    let last: JsonObject | undefined
    let uploadError: Error | undefined
    const entries = entriesOf(sources, signal)
    const results = client.add(encryption?.encryptEntries(entries) ?? entries, {
      ...adapted,
      signal,
      onUpload: bar?.update
    })
    try {
      for await (const one of results) {
        last = one
        const [name, cid] = [asText(one['name'] ?? '', 'name'), one['cid']]
        if (typeof cid === 'string' && cid !== '' && hasOwnPin(name, CID.parse(cid), request)) {
          roots.set(name, cid)
        }
        if (given.quieter) continue
        if (isStreamed) {
          bar?.clear()
          await printOne(one, given, out)
        } else added.push(out.encoding === 'json' ? one : { name, cid: cid ?? null })
      }
    } catch (error) {
      // The content is pinned although too few machines took it, so the wait decides. Further roots may not be pinned.
      if (!isPinswarm || !given.wait || !isShortUpload(error) || roots.size > 1 || last === undefined) throw error
      uploadError = error
    } finally {
      bar?.clear()
    }
    await scopes.remember()
    if (last === undefined) return
    if (given.quieter) await printOne(last, given, out)
    else if (given.noStream && out.encoding === 'json') await out.text(prettyJson(added))
    else for (const one of added) await printOne(one, given, out)
    const notes = isPinswarm
      ? [...Array.from(existing.values(), (pin) => alreadyStored(pin, given.name)), hiddenNote(walk)]
      : []
    err([...notes, ...sources.map(linkWarning), walk.warnings()].join(''))
    note(context, ...await walk.keys.ownKeyWarnings(encryption?.recipients))
    if (out.isPlain && existing.size === 0 && sources.length === 1) {
      // Ignore errors, because the note is optional and the token may lack the scope to list pins.
      err(await sameNameNote(context, pinName, asText(last['cid'], 'cid')).catch(() => ''))
    }
    const pinned = given.noPin ? [] : [...new Set([...roots.values(), asText(last['cid'], 'cid')])]
    await repairCopies(context, pinned)
    // Print the CIDs before waiting for the pin, because the content is added even if the wait times out.
    for (const cid of given.wait ? pinned : []) {
      const limit = existing.get(cid)?.sharded === true ? undefined : Math.max(0, given.replicationMin)
      await waitUntilSafe(context, cid, { limit, timeout: given.waitTimeout, isUploaded: true, uploadError })
    }
    if (!given.wait) await warnIfShort(context, pinned)
    walk.requireUnmodified('the added content')
    // With --wait, exit code 0 tells a script that it may delete the original.
    if (!given.wait) return
    walk.requireAllRead()
    walk.keys.requireNoneLeftOut()
  }
})
