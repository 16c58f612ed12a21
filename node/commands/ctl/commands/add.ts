/** `ipfs-cluster-ctl add`. */
import { CID } from 'multiformats/cid'
import type { AddRequest } from '../../../../src/api/client/query.ts'
import { hasOwnPin } from '../../../../src/api/client/wait.ts'
import type { JsonObject } from '../../../../src/encoding/go/json.ts'
import { asText } from '../../../../src/encoding/go/json.ts'
import { listText } from '../../../../src/format-list.ts'
import { namesTogether } from '../../../../src/pin/names.ts'
import type { CommandContext, Values } from '../command.ts'
import { command, integer, text, toggle, UsageError } from '../command.ts'
import { prettyJson } from '../output.ts'
import { duration, pinFlags, pinRequest } from '../pin-options.ts'
import { isInteractive, progressBar } from '../progress.ts'
import { entriesOf, isUrl, sizeOf, sourcesOf } from '../upload.ts'
import { waitUntil } from '../wait.ts'

const { replicationMin, replicationMax, allocations, name, expireIn, metadata } = pinFlags
const flags = {
  recursive: toggle('add directories recursively', 'r'),
  quiet: toggle('print only CIDs', 'q'),
  quieter: toggle('print only the root CID', 'Q'),
  noStream: toggle('with `--enc json`, print the results as one array when the add is complete'),
  local: toggle('upload blocks only to the contacted peer, which is faster. The other peers fetch the blocks later'),
  name,
  replicationMin,
  replicationMax,
  expireIn,
  metadata,
  allocations,
  noPin: toggle('store the blocks without pinning them'),
  wait: toggle('wait until enough peers have pinned the content'),
  waitTimeout: duration('timeout for --wait, such as 30s or 5m (default: none)', 'wt'),
  wrapWithDirectory: toggle('wrap the content in a directory to preserve its name; implied with several paths', 'w'),
  format: text('unixfs|car', 'build a UnixFS DAG, or import a CAR file unchanged (default: unixfs)'),
  layout: text('balanced|trickle', 'DAG layout of files (default: balanced)'),
  hidden: toggle('include directory entries whose names start with a dot', 'H'),
  chunker: text('chunker', 'size-<bytes>, rabin-<min>-<avg>-<max> or buzhash (default: size-262144)', 's'),
  rawLeaves: toggle('use raw blocks for leaf nodes'),
  cidVersion: integer('CID version; 1 implies --raw-leaves'),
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
  if (given.nocopy && !paths.every(isUrl)) throw new UsageError('nocopy option is only valid for URLs')
  const cidVersion = given.cidVersion === 0 && given.hash !== '' && given.hash !== 'sha2-256' ? 1 : given.cidVersion
  if (cidVersion !== 0 && cidVersion !== 1) {
    throw new UsageError(`bad CID Version: unknown CID version: ${cidVersion}`)
  }
  return {
    ...pinRequest(given, Date.now()),
    // `format` and `layout` are cast without validation, because the server reports unknown values.
    format: given.format as AddRequest['format'],
    layout: given.layout as AddRequest['layout'],
    chunker: given.chunker,
    hash: given.hash,
    cidVersion,
    rawLeaves: given.rawLeaves || cidVersion > 0 || given.nocopy,
    wrapWithDirectory: given.wrapWithDirectory || (paths.length > 1 && !isCar),
    local: given.local,
    noPin: given.noPin,
    nocopy: given.nocopy,
    streamChannels: !given.noStream
  }
}

/** Maximum number of paths listed in an error message. */
const maxListed = 20
const listed = (texts: readonly string[]): string => listText(texts.slice(0, maxListed), texts.length)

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
    `Adds files and directories, and pins them. Blocks are sent to all allocated peers as they are read, so the content is
replicated when the command returns.

A path can be a file, a directory (with -r), an HTTP(S) URL, or \`-\` for stdin.

Without --name, \`pinswarm add\` names the pin after the path. The \`ctl\` program leaves it unnamed, as in Go.`,
  examples: [
    ['add report.pdf', 'add a file'],
    ['add -r --name photos ~/photos', 'add a directory, and name the pin'],
    ['add -r -Q site', 'print only the root CID, for scripts'],
    ['add --replication-min 2 --replication-max 3 data.bin', 'store two to three replicas'],
    ['add - < backup.tar', 'read from stdin']
  ],
  flags,
  run: async (context) => {
    const { client, args, flags: given, out, signal, err } = context
    if (args.length === 0) throw new UsageError('need at least one path')
    const request = requestOf(given, args)
    const sources = await sourcesOf(args, given.name === '' ? 'stdin' : given.name, given)
    // `ipfs-cluster-ctl` leaves the pin without a name, as the Go program does.
    const named = context.program === 'pinswarm' ? sources.filter(({ path }) => path !== '-') : []
    const pinName = given.name === '' ? namesTogether(named.map((source) => source.name.toWellFormed())) : given.name
    const size = await sizeOf(sources, given)
    const bar = isInteractive() && !given.quiet && !given.quieter ? progressBar(size, err) : undefined
    // The peer reports an entry when it has hashed it. Only the end of the response shows that it is stored.
    const isStreamed = out.encoding === 'json' && !given.noStream
    const modified: string[] = []
    const added: JsonObject[] = []
    const roots = new Map<string, string>()
    let last: JsonObject | undefined
    const entries = entriesOf(sources, given, signal, (path, what) => {
      modified.push(`${path.toWellFormed()} was ${what}`)
    })
    for await (const one of client.add(entries, { ...request, name: pinName, size, signal, onUpload: bar?.update })) {
      last = one
      const [name, cid] = [asText(one['name'] ?? '', 'name'), one['cid']]
      if (given.wait && typeof cid === 'string' && cid !== '' && hasOwnPin(name, CID.parse(cid), request)) {
        roots.set(name, cid)
      }
      if (given.quieter) continue
      if (isStreamed) {
        bar?.clear()
        await printOne(one, given, out)
      } else added.push(out.encoding === 'json' ? one : { name, cid: cid ?? null })
    }
    bar?.clear()
    if (last === undefined) return
    if (given.quieter) await printOne(last, given, out)
    else if (given.noStream && out.encoding === 'json') await out.text(prettyJson(added))
    else for (const one of added) await printOne(one, given, out)
    // Print the CIDs before waiting for the pin, because the content is added even if the wait times out.
    if (given.wait && !given.noPin) {
      for (const cid of new Set([...roots.values(), asText(last['cid'], 'cid')])) {
        await waitUntil(context, cid, 'pinned', Math.max(0, given.replicationMin), given.waitTimeout)
      }
    }
    if (modified.length > 0) {
      throw new Error(`the added content may be inconsistent: ${listed(modified)} while being read`)
    }
  }
})
