/** `ipfs-cluster-ctl pin import`. */
import { asObject, asText } from '../../../src/api/json/json.ts'
import { systemClock } from '../../../src/component.ts'
import { proxiedFetch } from '../../http/proxied-fetch.ts'
import type { CommandContext, Flags } from './command.ts'
import { command, integer, text, toggle, UsageError } from './command.ts'
import { formatCount } from './format/humanize.ts'
import { pinMissing, plural } from './lists.ts'
import { PartlyFailedError } from './many.ts'
import { factorsOf, pinFlags, pinRequest } from './pin-options.ts'
import { isWatched, lineOf } from './progress.ts'
import type { RemotePin } from './remote-pins.ts'
import { remotePins } from './remote-pins.ts'

const tokenVariable = 'PINNING_SERVICE_TOKEN'

export const pinImport = command({
  usage: '',
  description:
    `Takes over all pins of a remote Pinning Service, with their names and metadata. The peers fetch the content, from the
service itself where it says how. Then lists what nobody had to give. What is pinned here already stays as it is, so
the same command goes on where it was stopped.`,
  examples: [
    ['pin import --service https://api.pinata.cloud/psa --token eyJ… --dry-run', 'count what is there'],
    [`pin import --service https://pins.example.org`, `take it over; the token stands in $${tokenVariable}`],
    ['pin import --service https://pins.example.org --no-wait', 'return when all is in the pinset']
  ],
  flags: {
    service: text('URL', 'where the service is: the endpoint that its documentation names'),
    token: text('token', `the access token that it gave you ($${tokenVariable})`),
    dryRun: toggle('only count what the service has'),
    noWait: toggle('do not wait until the content is here'),
    replication: integer('peers that must hold each: sets --replication-min and --replication-max', 'r'),
    replicationMin: pinFlags.replicationMin,
    replicationMax: pinFlags.replicationMax,
    expireIn: pinFlags.expireIn
  },
  run: async (context) => {
    const { flags, tell } = context
    const token = flags.token === '' ? process.env[tokenVariable] ?? '' : flags.token
    if (flags.service === '') {
      throw new UsageError('error : --service is missing: the address of the service that has the pins')
    }
    if (token === '') {
      throw new UsageError(
        `error : --token is missing: the access token that the service gave you, here or in $${tokenVariable}`
      )
    }
    const pins = await listed(flags.service, token, context)
    tell(`${flags.service}: ${plural(pins.length, 'CID')}\n`)
    if (flags.dryRun || pins.length === 0) return
    const request = { ...pinRequest({ ...flags, name: '' }, Date.now()), ...factorsOf(flags.replication) }
    await pinMissing(
      pins.map(({ cid, name, metadata, origins }) => ({ cid, request: { ...request, name, metadata, origins } })),
      0,
      context
    )
    if (flags.noWait) {
      tell(`the peers fetch the content now: \`${context.program} status --filter error\` lists what nobody has\n`)
    } else await untilFetched(new Map(pins.map(({ cid, name }) => [cid, name])), context)
  }
})

/** Of several pins of one CID the newest counts: it comes first. */
async function listed (
  service: string,
  token: string,
  { tell, signal }: Pick<CommandContext<Flags>, 'tell' | 'signal'>
): Promise<readonly RemotePin[]> {
  const line = isWatched() ? lineOf(tell) : undefined
  const pins = new Map<string, RemotePin>()
  let [received, all] = [0, 0]
  const onPage = (some: number, total: number): void => {
    ;[received, all] = [some, total]
    line?.update(`${formatCount(some)} of ${formatCount(total)} pins listed`)
  }
  const onPause = (reason: string, ms: number): void => {
    line?.clear()
    tell(`${reason}; going on in ${Math.ceil(ms / 1000)} s\n`)
  }
  for await (const pin of remotePins({ service, token, signal, onPage, onPause, fetch: proxiedFetch })) {
    if (!pins.has(pin.cid)) pins.set(pin.cid, pin)
  }
  line?.clear()
  if (received < all) {
    tell(`${service} says that it has ${formatCount(all)} pins, and listed ${formatCount(received)} of them\n`)
  }
  return [...pins.values()]
}

const interval = 3000

/** Waits until no peer fetches any of them any more; throws PartlyFailedError where nobody had one. */
async function untilFetched (
  names: ReadonlyMap<string, string>,
  { client, out, tell, signal, program }: Omit<CommandContext<Flags>, 'args' | 'flags'>
): Promise<void> {
  const line = isWatched() ? lineOf(tell) : undefined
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
      // One copy is enough for the others to fetch it from.
      else if (!infos.some((info) => info['status'] === 'pinned')) {
        missing.set(cid, infos.map((info) => asText(info['error'], 'error')).find((error) => error !== '') ?? '')
      }
    }
    if (busy === 0) {
      line?.clear()
      for (const [cid, reason] of missing) {
        await out.text(`${cid}${names.get(cid) === '' ? '' : ` | ${names.get(cid) ?? ''}`}: ${reason}\n`)
      }
      if (missing.size > 0) {
        throw new PartlyFailedError(
          `nobody had ${plural(missing.size, 'CID')} to give. \`${program} recover\` tries again`
        )
      }
      return
    }
    line?.update(
      `${formatCount(names.size - busy - missing.size)} of ${formatCount(names.size)} are here, ${
        formatCount(missing.size)
      } nobody has so far. Ctrl-C ends the waiting, not the pinning`
    )
    await systemClock.sleep(interval, { signal })
  }
}
