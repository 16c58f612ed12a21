/** `ipfs-cluster-ctl status`. */
import { hasStatus } from '../../../../src/api/errors.ts'
import { asObject, asText, type JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { headsOf } from '../../../../src/content/versions/history.ts'
import { versionOf } from '../../../../src/content/versions/record.ts'
import { strayPlaintextAdvice } from '../../../../src/content/versions/stray-plaintext.ts'
import { recordKey } from '../../../../src/content/versions/syntax.ts'
import { parseStatusFilter } from '../../../../src/model/pin/status.ts'
import { versionPrefix } from '../../../../src/model/pin/versions.ts'
import { StepError } from '../../cli/flags.ts'
import { command, type CommandContext, type CtlContext, isForPerson, text, toggle, UsageError } from '../command.ts'
import { givenSelection, printSelected, rejectSelection, selectionFlags } from '../flags/selection.ts'
import { formatStatus } from '../format/pin.ts'
import { namesNote, resolveCids, withTag } from '../lookup/resolve.ts'

/** On a terminal, replaces the internal pin name of a version with NAME@VERSION, and marks an encrypted one. */
function shown ({ out }: CtlContext, pin: JsonObject): JsonObject {
  const name = asText(pin['name'], 'name')
  if (!out.isPlain || out.encoding === 'json' || !name.startsWith(versionPrefix)) return pin
  const cid = asText(pin['cid'], 'cid')
  const record = asText(asObject(pin['metadata'] ?? {}, 'metadata')[recordKey] ?? '', recordKey)
  const isEncrypted = versionOf({ cid, name, metadata: { [recordKey]: record } })?.recipientsHash !== undefined
  return {
    ...pin,
    name: withTag({ name: name.slice(versionPrefix.length), cid }) + (isEncrypted ? ' (encrypted)' : '')
  }
}

async function* allShown (context: CtlContext, pins: AsyncIterable<JsonObject>): AsyncGenerator<JsonObject> {
  for await (const pin of pins) yield shown(context, pin)
}

const statusFlags = {
  summary: toggle('show the summary, even in a pipe'),
  jobs: toggle('list the jobs of all servers, with their last successes'),
  all: toggle('list all files, even on a terminal. With a file, list all machines of a large cluster'),
  local: toggle('show only the status on the contacted machine'),
  filter: text('statuses', 'comma-separated statuses'),
  ...selectionFlags
} as const
type Context = CommandContext<typeof statusFlags>

/** Prints what an upload token can see. Returns false, and prints nothing, for other credentials. */
const printInAccount = async (context: Context): Promise<boolean> =>
  await (await import('./account.ts')).printAccountStatus(context, context.args)

async function printStatus (context: Context): Promise<void> {
  const { client, args, flags, out, signal } = context
  if (flags.filter !== '' && parseStatusFilter(flags.filter) === 0) {
    throw new StepError('parsing filter flag', 'invalid filter name')
  }
  const { summary, jobs, all, local, filter } = flags
  const isUnfiltered = args.length === 0 && !all && !local && filter === '' && givenSelection(flags) === undefined
  if (jobs && (summary || !isUnfiltered)) throw new UsageError('--jobs cannot be used with arguments or other options')
  if (jobs) return await (await import('../summary.ts')).printJobs(context)
  const isPlain = isUnfiltered && out.encoding === 'text'
  if (summary && !isPlain) throw new UsageError('--summary cannot be used with arguments, other options or JSON')
  if (summary || (isPlain && isForPerson(context))) {
    if (await (await import('../summary.ts')).printSummary(context)) return
    if (await printInAccount(context)) return
    if (summary) {
      throw new UsageError(
        'this machine cannot count copies, or the token does not allow it. Use --host to contact a current pinswarm'
      )
    }
  }
  const cids = await resolveCids(context, args, (state) => {
    const advice = strayPlaintextAdvice(state)
    if (advice !== undefined) context.err(`warning: ${printable(advice)}\n`)
    return headsOf(state)
  })
  const [only] = cids
  if (only === undefined) {
    await printSelected(
      context,
      flags,
      (selection) => allShown(context, client.statusAll({ ...selection, local, filter, signal })),
      formatStatus
    )
    return
  }
  rejectSelection(flags)
  const format = (pin: JsonObject): string => formatStatus(pin, out.isPlain, out.isPlain && !all)
  if (cids.length === 1) await out.value(shown(context, await client.status(only, { local, signal })), format)
  else await out.values(allShown(context, client.statusAll({ local, cids, signal })), format)
}

export const status = command({
  usage: '[NAME|CID]…',
  notes: namesNote,
  description:
    `On a terminal, \`pinswarm status\` alone shows whether the files are safe, which machines are online, when each job last succeeded, and what to do.

Otherwise, shows the status of all files, or of the given files, on each machine. With an upload token, shows its account, or whether the given names are safe.

--filter selects files that have one of these statuses on any machine: cluster_error, error, pin_error, pin_queued, pinned,
pinning, queued, remote, sharded, unexpectedly_unpinned, unpin_error, unpin_queued, unpinned, unpinning.`,
  examples: [
    ['status --summary', 'show whether the files are safe'],
    ['status --jobs', 'show the last success of each job'],
    ['status --all', 'show all files'],
    ['status photos', 'show one file'],
    ['status --filter "error,queued"', 'show failed and queued files'],
    ['status --local --filter pinning', 'show the files that the contacted machine is fetching'],
    ['status --owner ana --filter error', "show the failed files that were added with ana's tokens"],
    ['status --limit 100 --after bafy…', 'show the 100 files that follow the given CID']
  ],
  flags: statusFlags,
  run: async (context) => {
    await printStatus(context).catch(async (error: unknown) => {
      const { flags } = context
      const isSelective = flags.local || flags.filter !== '' || givenSelection(flags) !== undefined
      if (!hasStatus(error, 403) || isSelective || !await printInAccount(context)) throw error
    })
  }
})
