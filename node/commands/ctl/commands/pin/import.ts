/** `ipfs-cluster-ctl pin import`. */
import { CID } from 'multiformats/cid'
import { systemClock } from '../../../../../src/base/component.ts'
import { formatCount, plural } from '../../../../../src/base/encoding/counts.ts'
import { asObject, asText } from '../../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { unshared } from '../../../../../src/model/pin/sharing.ts'
import { proxiedFetch } from '../../../../http/proxied-fetch.ts'
import { errorLine } from '../../../cli/errors.ts'
import type { CommandContext, Flags } from '../../command.ts'
import { command, integer, text, toggle, UsageError } from '../../command.ts'
import { factorsOf, pinFlags, pinRequest } from '../../flags/pin-options.ts'
import { failOn, pinMissing } from '../../lists/lists.ts'
import type { RemotePins } from '../../lists/remote-pins.ts'
import { remotePins } from '../../lists/remote-pins.ts'
import { PartlyFailedError } from '../../many.ts'
import { isInteractive, statusLine } from '../../progress/progress.ts'
import { requireSafe, warnIfShort } from '../../verdict.ts'

const tokenVariable = 'PINNING_SERVICE_TOKEN'

export const pinImport = command({
  description:
    `Imports all files of a remote Pinning Service, with their names and metadata, and waits until the machines have fetched
the content. The exit code is 1 if the service lists fewer files than it counts, an entry is invalid, or content cannot
be fetched. pinswarm exits with 4 if no online machine can take a missing copy. Existing files are not changed, so you can interrupt the command and run it again.`,
  examples: [
    ['pin import --service https://api.pinata.cloud/psa --token eyJ… --dry-run', "count the service's files"],
    [
      `pin import --service https://pins.example.org`,
      `import the service's files, using the token in $${tokenVariable}`
    ],
    ['pin import --service https://pins.example.org --no-wait', 'return once all files are in the pinset']
  ],
  flags: {
    service: text('URL', 'URL of the Pinning Service API to import from'),
    token: text('token', `access token for the service [$${tokenVariable}]`),
    dryRun: toggle("only count the service's files"),
    noWait: toggle('do not wait until the machines have fetched the content'),
    copies: pinFlags.copies,
    replication: integer('number of copies; sets --replication-min and --replication-max', 'r'),
    replicationMin: pinFlags.replicationMin,
    replicationMax: pinFlags.replicationMax,
    expireIn: pinFlags.expireIn
  },
  run: async (context) => {
    const { flags, err } = context
    const token = flags.token === '' ? process.env[tokenVariable] ?? '' : flags.token
    if (flags.service === '') {
      throw new UsageError('--service is required: the API endpoint of the pinning service')
    }
    if (token === '') {
      throw new UsageError(
        `an access token for the service is required. Use --token or $${tokenVariable}`
      )
    }
    const { pins, invalid, warnings, received, count } = await listRemotePins(flags.service, token, context)
    for (const line of [...warnings, ...invalid]) err(`${printable(line)}\n`)
    err(`${flags.service}: ${plural(pins.length, 'CID')}\n`)
    const problems = invalid.length === 0 ? [] : [`${formatCount(invalid.length)} invalid`]
    if (received < count) {
      problems.push(
        `the service reports ${plural(count, 'pin')} but listed ${
          formatCount(received)
        }. Export the list from the service, and use \`pin add --from\``
      )
    }
    if (flags.dryRun || pins.length === 0) return failOn(problems, flags.dryRun ? 'would be pinned' : 'was pinned')
    const request = { ...pinRequest({ ...flags, name: '' }, Date.now()), ...factorsOf(flags.replication) }
    let failure: PartlyFailedError | undefined
    try {
      await pinMissing(
        pins.map(({ cid, name, metadata, origins }) => ({
          cid,
          request: { ...request, name, metadata: unshared(metadata), origins }
        })),
        problems,
        context
      )
    } catch (error) {
      if (!(error instanceof PartlyFailedError)) throw error
      failure = error
    }
    // Wait for the content of the successful pins even if other pins failed, because the user needs that content before
    // closing the account at the old pinning service.
    if (flags.noWait) {
      err(
        `the machines are fetching the content. Run \`${context.program} status --filter error\` to list failed files\n`
      )
    } else {
      await untilFetched(new Map(pins.map(({ cid, name }) => [cid, name])), context).catch((error: unknown) => {
        if (failure !== undefined) err(`${errorLine(context.program, failure)}\n`)
        throw error
      })
    }
    if (failure !== undefined) throw failure
    const cids = pins.map(({ cid }) => CID.parse(cid).toString())
    await (flags.noWait ? warnIfShort : requireSafe)(context, cids)
  }
})

/** Lists the pins of the service, and shows the progress on a terminal. */
async function listRemotePins (
  service: string,
  token: string,
  { err, signal }: Pick<CommandContext<Flags>, 'err' | 'signal'>
): Promise<RemotePins> {
  const line = isInteractive() ? statusLine(err) : undefined
  const onPage = (some: number, total: number): void => {
    line?.update(`${formatCount(some)} of ${formatCount(total)} files listed`)
  }
  const onPause = (reason: string, ms: number): void => {
    line?.clear()
    err(`${reason}; retrying in ${Math.ceil(ms / 1000)} s\n`)
  }
  try {
    return await remotePins({ service, token, signal, onPage, onPause, fetch: proxiedFetch })
  } finally {
    line?.clear()
  }
}

const interval = 3000

/**
 * Waits until no peer is fetching any of the CIDs. Throws PartlyFailedError if a CID could not be fetched by any peer.
 */
async function untilFetched (
  names: ReadonlyMap<string, string>,
  { client, out, err, signal, program }: Omit<CommandContext<Flags>, 'args' | 'flags'>
): Promise<void> {
  const line = isInteractive() ? statusLine(err) : undefined
  for (;;) {
    const missing = new Map<string, string>()
    let busy = 0
    for await (const status of client.statusAll({ filter: 'queued,pinning,error', signal })) {
      const cid = asText(status['cid'], 'cid')
      if (!names.has(cid)) continue
      const infos = Object.values(asObject(status['peer_map'] ?? {}, 'peer_map')).map((info) =>
        asObject(info, 'peer_map')
      )
      if (infos.some((info) => info['status'] === 'pinning' || info['status'] === 'pin_queued')) busy++
      // Report a CID as missing only if no peer has pinned it. One copy is enough for the other peers to fetch from.
      else if (!infos.some((info) => info['status'] === 'pinned')) {
        missing.set(cid, infos.map((info) => asText(info['error'], 'error')).find((error) => error !== '') ?? '')
      }
    }
    if (busy === 0) {
      line?.clear()
      for (const [cid, reason] of missing) {
        await out.text(
          `${printable(`${cid}${names.get(cid) === '' ? '' : ` | ${names.get(cid) ?? ''}`}: ${reason}`)}\n`
        )
      }
      if (missing.size > 0) {
        throw new PartlyFailedError(
          `failed to fetch ${plural(missing.size, 'CID')}. Run \`${program} recover\` to retry`
        )
      }
      return
    }
    line?.update(
      `${formatCount(names.size - busy - missing.size)} of ${formatCount(names.size)} fetched, ${
        formatCount(missing.size)
      } failed so far. Press Ctrl-C to stop waiting; pinning continues`
    )
    await systemClock.sleep(interval, { signal })
  }
}
