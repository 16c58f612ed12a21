/** `ipfs-cluster-ctl pin set`. */
import type { SelectionRequest } from '../../../../../src/api/client/requests/query.ts'
import { plural } from '../../../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../../../src/base/encoding/go/json.ts'
import { asObject, asText } from '../../../../../src/base/encoding/go/json.ts'
import type { PinEdit } from '../../../../../src/model/pin/editing.ts'
import { copiesFlag } from '../../../copies.ts'
import type { Flag, Values } from '../../command.ts'
import { command, integer, optional, repeated, toggle, UsageError } from '../../command.ts'
import { printResults, withProgress } from '../../editing.ts'
import { duration } from '../../flags/duration.ts'
import { metadataOf } from '../../flags/pin-options.ts'
import { filterFlags, filterOf } from '../../flags/selection.ts'
import { formatPin } from '../../format/pin.ts'
import { askToConfirm, failOn, requireTerminal } from '../../lists/lists.ts'
import { namesNote, resolveCids } from '../../lookup/resolve.ts'

const factor = (help: string, name: string): Flag<number | undefined> => ({
  ...integer(help, name),
  initial: undefined
})

const editFlags = {
  copies: copiesFlag('set the copies to keep'),
  replication: factor('set the number of copies; -1 means all machines, 0 means the cluster default', 'r'),
  replicationMin: factor('set the minimum number of copies', 'rmin'),
  replicationMax: factor('set the maximum number of copies', 'rmax'),
  setName: optional('name', 'set the name; an empty value removes it'),
  setMetadata: repeated('key=value', 'set a metadata entry, and keep the others; can be repeated'),
  removeMetadata: repeated('key', 'remove a metadata entry; can be repeated'),
  expireIn: { ...duration('unpin after this duration, such as 90m or 30d'), initial: undefined } as Flag<
    number | undefined
  >,
  noExpiry: toggle('remove the expiry')
} as const

function editOf (flags: Values<typeof editFlags>): PinEdit {
  const { replication, replicationMin = replication, replicationMax = replication, expireIn, noExpiry } = flags
  const refuse = (reason: string): never => {
    throw new UsageError(reason)
  }
  if (replication !== undefined && (flags.replicationMin ?? flags.replicationMax) !== undefined) {
    refuse('--replication cannot be used with --replication-min or --replication-max')
  }
  if (Math.min(replicationMin ?? 0, replicationMax ?? 0) < -1) refuse('a number of copies must be -1 or more')
  if (expireIn !== undefined && noExpiry) refuse('--expire-in cannot be used with --no-expiry')
  if (expireIn !== undefined && expireIn < 1000) {
    refuse('--expire-in must be at least 1s. To remove it, use --no-expiry')
  }
  const entries = metadataOf(flags.setMetadata)
  const both = flags.removeMetadata.find((key) => Object.hasOwn(entries, key))
  if (both !== undefined) refuse(`the metadata key ${JSON.stringify(both)} is both set and removed`)
  const metadata = { ...entries, ...Object.fromEntries(flags.removeMetadata.map((key) => [key, null])) }
  const edit: PinEdit = {
    name: flags.setName,
    replicationFactorMin: replicationMin,
    replicationFactorMax: replicationMax,
    expireAt: noExpiry ? null : expireIn && Date.now() + expireIn,
    metadata: Object.keys(metadata).length === 0 ? undefined : metadata
  }
  if (Object.values(edit).every((value) => value === undefined)) {
    refuse(
      'nothing to change. Use --replication, --set-name, --set-metadata, --remove-metadata, --expire-in or --no-expiry'
    )
  }
  return edit
}

export const pinSet = command({
  usage: '[NAME|CID]…',
  notes: namesNote,
  description:
    `Changes the given options of files, and keeps all others. Select the files by name or CID, with the filters of \`pin ls\`, or with
--all. Files that already have the values are skipped, so you can interrupt the command and run it again.

A higher number of copies adds holders. A lower one keeps holders that report PINNED, in different failure domains if
possible; if there is no such holder, the file is not changed. For sharded content, the options apply to its shards too.
The exit code is 1 if any file could not be changed.`,
  examples: [
    ['pin set --copies 3 photos', 'keep three copies'],
    ['pin set --set-name photos --no-expiry QmT78z…', 'rename a file, and keep it forever'],
    ['pin set --name-prefix logs/ --expire-in 30d', 'expire the matching files, after one confirmation'],
    ['pin set --metadata year=2025 --set-metadata tier=cold', 'add an entry to the matching files'],
    ['pin set --all --copies 2-3 --dry-run', 'show the files that would change']
  ],
  flags: {
    ...editFlags,
    ...filterFlags,
    all: toggle('select all files'),
    dryRun: toggle('show the result without changing anything; the exit code is the same as without this flag'),
    yes: toggle('with a filter or --all: do not ask for confirmation', 'y')
  },
  run: async (context) => {
    const { client, args, flags, signal, err } = context
    const { dryRun } = flags
    const filter = filterOf(flags)
    if (args.length > 0 && (filter !== undefined || flags.all)) {
      throw new UsageError(
        'a filter or --all cannot be used with a CID. To change the name or metadata, use --set-name or --set-metadata'
      )
    }
    if (args.length === 0 && (filter !== undefined) === flags.all) {
      throw new UsageError('select the files with either CIDs, a filter such as --name-prefix, or --all')
    }
    const edit = editOf(flags)
    let pins: string[] | SelectionRequest = args.length > 0
      ? await resolveCids({ ...context, needsId: true }, args)
      : filter ?? {}
    if (args.length === 0 && !dryRun && !flags.yes) {
      requireTerminal()
      const cids: string[] = []
      let changes = 0
      for await (
        const [{ cid, outcome }] of withProgress(client.pinSet(pins, edit, { dryRun: true, signal }), 0, err)
      ) {
        cids.push(asText(cid, 'cid'))
        if (outcome !== 'unchanged') changes++
      }
      if (changes > 0 && !await askToConfirm(`Change ${plural(changes, 'file')}?`, context)) {
        throw new UsageError('not confirmed, so nothing was changed')
      }
      // Change only the pins that were counted, even if more match by now.
      pins = cids
    }
    let matched = 0
    const format = ({ outcome, pin }: JsonObject): string => {
      matched++
      return outcome === 'changed' && (dryRun || args.length > 0)
        ? formatPin(asObject(pin, 'pin'), context.out.isPlain).trimEnd()
        : ''
    }
    const failed = await printResults(client.pinSet(pins, edit, { dryRun, signal }), {
      total: Array.isArray(pins) ? pins.length : 0,
      labels: { changed: dryRun ? 'would be changed' : 'changed', unchanged: 'already had the values' },
      format
    }, context)
    failOn(failed === 0 ? [] : [`${plural(failed, 'file')} failed`], dryRun ? 'would be changed' : 'was changed')
    if (matched === 0 && filter !== undefined) throw new UsageError('no file matches the filter')
  }
})
