/** The IPNS addresses of published names, for `share`, `unshare` and the commands that publish. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { recordStays } from '../../../../../src/api/client/sharing/share-links.ts'
import { type IpnsAddress, ipnsApi } from '../../../../../src/api/definitions/ipns.ts'
import { peersApi } from '../../../../../src/api/definitions/peers.ts'
import { sharingApi, type SharingInfo } from '../../../../../src/api/definitions/sharing.ts'
import { errorText, monotonicTime, systemClock } from '../../../../../src/base/component.ts'
import { canonicalKey } from '../../../../../src/base/encoding/ipns-key.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { machineName } from '../../../../../src/cluster/members/machine-name.ts'
import { parseName } from '../../../../../src/content/versions/syntax.ts'
import { stopRepublishing } from '../../../../ipfs/kubo-repository.ts'
import { quoted } from '../../../invocation.ts'
import { type CtlContext, UsageError } from '../../command.ts'
import { wrapped } from '../../format/table.ts'
import { failOn } from '../../lists/lists.ts'
import { withoutPrefix } from '../../lookup/resolve.ts'
import { unlessUnsupported } from '../../overview.ts'
import type { KeyFields } from './key-file.ts'
import { infoOf, printNotes } from './targets.ts'

/** Durations in ms. The limit covers two DHT lookups that almost time out. */
const pollInterval = 250
const publishTimeout = 300_000

const isRemote = ({ state }: IpnsAddress): boolean => state === 'remote' || state === 'offline'
const isSignedElsewhere = (each: IpnsAddress): boolean => isRemote(each) && each.signer_left !== true
const addressIn = (text: string): string | undefined => canonicalKey(text.replace(/^\/ipns\//, ''))

export const addressesOf = (info: SharingInfo | undefined, name: string | undefined): readonly IpnsAddress[] =>
  info?.ipns?.filter((each) => each.name === name) ?? []

export function stateText ({ state, signer, signer_left, problem }: IpnsAddress): string {
  const texts: Record<IpnsAddress['state'], string> = {
    published: 'published',
    pending: 'not yet published',
    failed: 'not published',
    private: 'not updated, because the name is not shared',
    detached: 'detached',
    remote: `signed by ${signer}`,
    offline: signer_left === true ? 'not updated' : `not updated, because ${signer} is offline`
  }
  return problem === undefined ? texts[state] : `${texts[state]}: ${problem}`
}

/** Returns a warning for each address of a name that will not point to its new version. */
export function staleAddressNotes (info: SharingInfo | undefined, name: string): readonly string[] {
  const addresses = addressesOf(info, name)
  const updated = addresses.filter(({ state }) => ['published', 'pending', 'remote'].includes(state))
  return addresses.flatMap((each) => {
    if (each.state !== 'offline' && each.problem === undefined) return []
    if (updated.some((other) => other !== each && other.address === each.address)) return []
    const reason = each.problem ?? `${each.signer}, which has its key, is offline. Start that machine`
    return `warning: /ipns/${each.address} may point to an earlier version, which is no longer served: ${reason}.`
  })
}

/** Returns a warning if a machine is the only one that is known to have the key of an IPNS address. */
export async function soleSignerWarning ({ client, signal, program, err }: CtlContext, peer: string): Promise<string> {
  const api = clientOf({ ...sharingApi, ...peersApi }, client, { signal })
  const { ipns = [] } = await unlessUnsupported(api.sharing()).catch((error: unknown) => {
    // A failed check must not prevent the removal of a stolen machine.
    signal.throwIfAborted()
    err(`warning: failed to check which IPNS keys the machine has: ${printable(errorText(error))}\n`)
    return undefined
  }) ?? {}
  // Before 0.7.0, only the name of a signer is reported.
  const members = ipns.some(({ signer_id }) => signer_id === undefined) ? await api.members() : []
  const name = machineName(peer, members.find(({ id }) => id === peer)?.name)
  const hasKey = ({ signer, signer_id }: IpnsAddress): boolean =>
    signer_id === undefined ? signer === name : signer_id === peer
  const sole = ipns.filter((each) =>
    each.state !== 'detached' && ipns.every((other) => other.address !== each.address || hasKey(other))
  )
  if (sole[0] === undefined) return ''
  const [these, them, address, target] = sole.length === 1
    ? ['this IPNS address', 'it', sole[0].address, quoted(sole[0].name)]
    : ['these IPNS addresses', 'them', 'ADDRESS', 'NAME']
  return wrapped(printable(`warning: only ${sole[0].signer} has the key of ${these}:`))
    + sole.map((each) => `  ${printable(`/ipns/${each.address} (${each.name})`)}\n`).join('')
    + wrapped(
      `Without that machine, no server can update ${them}. Copy ipns/${address}.key from its folder, and attach it on another server:`
    ) + `  ${printable(`${program} share ${target} --ipns-key ${address}.key`)}\n`
}

function ipnsCalls ({ client, signal }: CtlContext, info: SharingInfo) {
  if (info.ipns_addresses === true) return clientOf(ipnsApi, client, { signal })
  throw new UsageError('this machine runs an older pinswarm, which cannot publish IPNS records. Upgrade it')
}

async function untilPublished (context: CtlContext, address: string): Promise<void> {
  const start = monotonicTime(systemClock)
  for (;;) {
    const own = (await infoOf(context)).ipns?.find((each) => each.address === address && !isRemote(each))
    if (own?.state === 'published') return
    if (own?.state !== 'pending' || monotonicTime(systemClock) - start > publishTimeout) {
      throw new Error(printable(
        `/ipns/${address} is ${
          own === undefined ? 'detached' : stateText(own)
        }. The server keeps the key, and tries again while the name is shared. Follow it with "${context.program} share --status"`
      ))
    }
    await systemClock.sleep(pollInterval, context)
  }
}

/**
 * Attaches a key to a name, calls `makePublic`, and waits until the record is in the DHT. The key comes first, so that
 * a refusal leaves the name private.
 */
export async function shareWithIpns (
  context: CtlContext,
  info: SharingInfo,
  body: KeyFields & { readonly name: string },
  makePublic: () => Promise<string>
): Promise<void> {
  const { out, program } = context
  const { name } = body
  const { address, key_file } = await ipnsCalls(context, info).ipnsAttach({ body })
  const cid = await makePublic()
  const earlier = addressesOf(info, name).filter((each) => each.state === 'detached' && each.address !== address)
  printNotes(context, [
    `The key is in ${key_file} on the server. To save it, run \`pinswarm config backup\`.`,
    ...body.key === undefined ? [] : [`If the key is from kubo, ${stopRepublishing}`],
    ...earlier.map((each) =>
      `The name had another address before. To use that, run: ${program} share NAME --ipns-key ${each.address}`
    ),
    'Publishing the record in the DHT, which can take a minute…'
  ])
  await untilPublished(context, address)
  const [path, url] = [`/ipns/${address}`, info.url === '' ? null : `${info.url}/ipns/${address}/`]
  await out.value({ cid, name, address, url, key_file }, () => `${path}\n${url === null ? '' : `${printable(url)}\n`}`)
  const unannounced =
    'warning: other IPFS nodes find the content only if a machine that stores it has ipfs_connector.helia.announce turned on. This one does not.'
  printNotes(context, [recordStays, ...info.announce === undefined ? [unannounced] : []])
}

/**
 * Detaches this machine's keys of names or addresses. The names need not exist any longer. Throws if another server
 * signs for one of them too.
 */
export async function detachKeys (context: CtlContext, args: readonly string[]): Promise<void> {
  const info = await infoOf(context)
  const calls = ipnsCalls(context, info)
  const addresses = args.flatMap((text) => {
    const found =
      info.ipns?.filter(({ name, address }) => address === addressIn(text) || name === parseName(withoutPrefix(text)))
        ?? []
    if (!found.every(isSignedElsewhere)) return found
    const remedy = found[0] === undefined
      ? '`share --status` lists the addresses'
      : `Run this command on ${found[0].signer}`
    throw new UsageError(printable(`this machine has no IPNS key for ${text}. ${remedy}`))
  })
  for (const { name, address, signer_left } of addresses.filter((each) => !isSignedElsewhere(each))) {
    await calls.ipnsDetach({ address })
    await context.out.value(
      { name, address },
      () =>
        `This machine no longer ${signer_left === true ? 'lists' : 'signs'} /ipns/${address} for ${printable(name)}.\n`
    )
  }
  const kept = addresses.every(isRemote) ? [] : ['The key stays on the server, and the other links keep working.']
  printNotes(context, [...kept, recordStays])
  failOn(
    addresses.filter(isSignedElsewhere).map(({ address, signer }) =>
      printable(`${signer} still signs /ipns/${address} (to end that, run this command there)`)
    ),
    'was detached'
  )
}
