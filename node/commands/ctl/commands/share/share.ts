/** `share`: creates and lists public and private links. */
import encodeQR from 'qr'
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { nameCalls } from '../../../../../src/api/client/names.ts'
import { makePublic, SharingRefusedError } from '../../../../../src/api/client/sharing/public-sharing.ts'
import {
  canShare,
  creatorText,
  exposureNotes,
  linkNotes,
  networkNotes,
  privateLinkNotes,
  shareLink
} from '../../../../../src/api/client/sharing/share-links.ts'
import { isLoopbackUrl } from '../../../../../src/api/client/url-reach.ts'
import { linksApi } from '../../../../../src/api/definitions/links.ts'
import type { SharingInfo } from '../../../../../src/api/definitions/sharing.ts'
import { formatCount, plural } from '../../../../../src/base/encoding/counts.ts'
import { asObject, asText } from '../../../../../src/base/encoding/go/json.ts'
import type { Infer } from '../../../../../src/base/encoding/json-codec.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { usersPrefix, versionPrefix } from '../../../../../src/content/versions/syntax.ts'
import { versionId } from '../../../../../src/content/versions/version-ids.ts'
import {
  contains,
  innerPath,
  publishedName,
  type Shareable,
  titleOf
} from '../../../../../src/features/sharing/titles.ts'
import { shareKey } from '../../../../../src/model/pin/sharing.ts'
import { usesUploadToken } from '../../../../client/upload-token.ts'
import type { CtlContext } from '../../command.ts'
import { command, ifGiven, isForPerson, optional, toggle, UsageError } from '../../command.ts'
import { duration } from '../../flags/duration.ts'
import { formatDate, table } from '../../format/table.ts'
import { failOn } from '../../lists/lists.ts'
import { siteAddress } from '../../lookup/address.ts'
import { namesNote } from '../../lookup/resolve.ts'
import { disableGateway, enableGateway } from './gateway.ts'
import { hiddenFileAdvice, withHiddenRemedy } from './hidden-files.ts'
import { shareWithIpns, stateText } from './ipns.ts'
import { attempt, failures, infoOf, linksOf, printNotes, requireLinks, targetsOf } from './targets.ts'

function statusText (info: SharingInfo): string {
  const { url, public_network, announce } = info
  const lines = [
    `Gateway:      ${url === '' ? 'none' : url}`,
    `Public IPFS:  ${info.kubo ? 'managed by kubo' : public_network ? 'on' : 'off'}`,
    ...announce === undefined ? [] : [
      `Announced:    ${formatCount(announce.announced)} of ${plural(announce.roots, 'public file')} on this machine`,
      ...announce.entries === undefined
        ? []
        : [
          `Inside them:  ${formatCount(announce.entries.announced)} of ${
            formatCount(announce.entries.total)
          } files and folders`
        ],
      `Reachability: ${announce.reachability}`,
      `Addresses:    ${announce.addresses.join(', ') || 'none'}`
    ],
    ...(info.ipns ?? []).map((each) => `IPNS:         /ipns/${each.address} for ${each.name} (${stateText(each)})`),
    ...networkNotes(info),
    ...exposureNotes(info)
  ]
  return lines.map((line) => `${printable(line)}\n`).join('')
}

/** The longest text whose QR code fits a terminal of 80 columns. */
const maxQrText = 400

const announceNote =
  'This machine announces the shared files that it holds in the public DHT. `share --status` shows the progress.'

async function listPublic (context: CtlContext, info: SharingInfo): Promise<void> {
  const { client, out, program, signal } = context
  const print = async (cid: string, name: string): Promise<void> => {
    const url = siteAddress(publishedName({ cid, name }), info)?.url ?? shareLink(info, { cid, name })
    await out.value({ cid, name, url }, () => `${printable(`${url} | ${publishedName({ cid, name }) ?? name}`)}\n`)
  }
  // An upload token has nothing but names.
  const isCustomer = await usesUploadToken(context, usersPrefix)
  let hasNames = isCustomer
  for await (const pin of isCustomer ? [] : client.allocations({ filter: 'all', signal })) {
    if (asObject(pin['metadata'] ?? {}, 'metadata')[shareKey] !== pin['cid']) continue
    const [cid, name] = [asText(pin['cid'], 'cid'), asText(pin['name'], 'name')]
    // A replaced version is still marked as shared in its metadata, but a peer that supports private links no longer
    // serves it. For such a peer, skip all versions here: the next loop lists each published name whose current version
    // is shared. Earlier releases do serve replaced versions, so for them every version is listed here.
    if (info.private_links === true && name.startsWith(versionPrefix)) hasNames = true
    else await print(cid, name)
  }
  for await (const { name, current } of hasNames ? nameCalls(client).list({ signal }) : []) {
    if (current.shared) await print(current.content, versionPrefix + name)
  }
  const { length } = await linksOf(context, info)
  const hint = length === 0 ? [] : [`To list the ${plural(length, 'private link')}, run: ${program} share --links`]
  printNotes(context, [...hint, ...networkNotes(info), ...exposureNotes(info)])
}

async function listPrivate (context: CtlContext, info: SharingInfo, targets: readonly Shareable[]): Promise<void> {
  const { out } = context
  const links = (await linksOf(context, info)).filter((link) =>
    targets.length === 0 || targets.some((target) => contains(target, link) || contains(link, target))
  )
  if (out.encoding === 'json') return await out.value(links.map(linksApi.links.lines.encode), () => '')
  if (links.length === 0) return printNotes(context, ['There are no private links.'])
  const rows = links.map(({ id, expired, expiresAt, label, ...item }) => [
    titleOf(item),
    id,
    expired ? 'expired' : expiresAt === undefined ? 'never' : formatDate(expiresAt),
    label,
    info.partial === true ? '-' : creatorText(item)
  ])
  await out.text([...table(['FILE', 'ID', 'EXPIRES', 'LABEL', 'CREATED BY'], rows)].join(''))
}

/** Makes a pin public, and returns the CID of its content. */
async function markShared (context: CtlContext, pin: Shareable, allowHidden = false): Promise<string> {
  const [{ client, signal }, name] = [context, publishedName(pin)]
  return await makePublic(client, pin, { signal, allowHidden }).catch(async (cause: unknown) => {
    if (name === undefined) return withHiddenRemedy(cause)
    const advice = await hiddenFileAdvice(context, cause, name, `${pin.cid}/content`)
    throw advice === undefined ? cause : new SharingRefusedError(advice, { cause })
  })
}

/** Makes a pin public, and prints its link. Returns the notes that the caller should print. */
async function sharePublicly (
  context: CtlContext,
  info: SharingInfo,
  pin: Shareable,
  allowHidden: boolean
): Promise<readonly string[]> {
  const [shared, site] = [
    { cid: await markShared(context, pin, allowHidden), name: pin.name },
    siteAddress(publishedName(pin), info)
  ]
  await context.out.value({ ...shared, url: site?.url ?? shareLink(info, shared) }, ({ url }) => `${url}\n`)
  return [...info.announce === undefined ? [] : [announceNote], ...site?.notes ?? linkNotes(info)]
}

/** Creates a private link, and prints it. Returns the notes that the caller should print. */
async function sharePrivately (
  context: CtlContext,
  info: SharingInfo,
  body: Infer<typeof linksApi.linkCreate.body>
): Promise<readonly string[]> {
  const { client, out, program, signal } = context
  const link = await clientOf(linksApi, client, { signal }).linkCreate({ body }).catch(withHiddenRemedy)
  const url = info.url + link.urlPath
  if (isForPerson(context) && !isLoopbackUrl(url) && url.length <= maxQrText) {
    await out.text(encodeQR(url, 'ascii', { ecc: 'low', border: 2 }))
  }
  await out.value({ ...asObject(linksApi.linkCreate.response.encode(link), 'link'), url }, () => `${printable(url)}\n`)
  const expiry = link.expiresAt === undefined ? 'does not expire' : `expires on ${formatDate(link.expiresAt)}`
  return [
    `This private link ${expiry}, and cannot be shown again.`,
    ...publishedName(link) === undefined ? [] : [
      `It opens version ${
        versionId(link)
      }, and does not show later changes. That version is kept while the link is valid.`
    ],
    `To revoke it, run: ${program} unshare --link ${link.id}`,
    ...privateLinkNotes(info, link)
  ]
}

export const share = command({
  usage: '[NAME|CID][/path]…',
  notes: namesNote,
  description:
    `Makes files public, and prints their links. Anyone who knows the CID can then read the file and everything that it links
to, through the gateway of any machine. Without arguments, lists the public links.

With --private, creates a secret link instead, which can expire and be revoked. A path inside a folder always gets a
private link, which opens nothing else in that folder. A private link to a published name opens one fixed version.

A folder with dotfiles is refused, because they often hold secrets. .well-known, .DS_Store and ._* do not count.

Links need a gateway. If there is none, the command offers to turn it on, which needs admin rights. On the public IPFS
network, other nodes find a public file by its CID if a machine that holds it has ipfs_connector.helia.announce enabled.

With --ipns, a published name also gets an IPNS address, which follows its current version while that is shared. This
machine keeps the key and signs. That needs admin rights, and the embedded store on the public IPFS network.

--ipns-key takes over an Ed25519, RSA or secp256k1 key from kubo or IPFS Desktop. For the key self, give the file config
of its repository, or the text of PrivKey in it. Only the key is sent. For another key, give its file in the folder
keystore, which import-kubo names, or an exported file. The repository is usually ~/.ipfs, or %USERPROFILE%\\.ipfs on
Windows. Afterwards, stop kubo, so that it no longer republishes the old record.

A scoped token needs the scopes read and share, and for public links also pin. An upload token needs share. kubo publishes everything that it
stores, independently of this command.`,
  examples: [
    ['share --expire-in 7d photos/beach.jpg', 'create a private link to one photo'],
    ['share --links', 'list the private links'],
    ['share photos', 'make a file public, and print its link'],
    ['share photos --ipns', 'make a published name public, with a new IPNS address'],
    ['share photos --ipns-key .ipfs/config', 'in your home folder, take over the key self from kubo'],
    ['share --status', 'show whether other IPFS nodes can find and reach this machine']
  ],
  flags: {
    private: toggle('create a private link, instead of making the file public'),
    expireIn: ifGiven(duration('end the link after this duration, such as 2h or 7d. Implies --private')),
    label: optional('text', 'a note for yourself, such as who the link is for. Implies --private'),
    allowHidden: toggle('share a folder although it has, or may have, dotfiles such as .env'),
    links: toggle('list the private links'),
    gateway: optional('on|off', 'turn the gateway of this machine on or off, without asking'),
    ipns: toggle('give a published name an IPNS address, unless it has one'),
    ipnsKey: optional(
      'file',
      'use the key in this file or base64 text, or that of an address which this machine had before. Implies --ipns'
    ),
    status: toggle(
      'show the gateway, the number of announced files, the IPNS addresses, and whether the machine is reachable'
    )
  },
  run: async (context) => {
    const { args, flags, out } = context
    const { gateway, label, expireIn, ipnsKey } = flags
    const wantsPrivate = flags.private || label !== undefined || expireIn !== undefined
    if (flags.status && args.length > 0) throw new UsageError('--status takes no CID')
    if (![undefined, 'on', 'off'].includes(gateway)) throw new UsageError('--gateway must be on or off')
    if (gateway === 'off' && args.length > 0) throw new UsageError('--gateway off takes no name or CID')
    if (expireIn !== undefined && expireIn < 1000) throw new UsageError('--expire-in must be at least 1s')
    if (wantsPrivate && args.length === 0 && !flags.links) {
      throw new UsageError('give the name or CID to create a link to')
    }
    const wantsIpns = flags.ipns || ipnsKey !== undefined
    if (wantsIpns && (args.length !== 1 || wantsPrivate || flags.links)) {
      throw new UsageError('an IPNS address is a public link to one name, as in: share photos --ipns')
    }
    const key = ipnsKey === undefined ? {} : await (await import('./key-file.ts')).keyFields(ipnsKey)
    const targets = await targetsOf(context, args)
    const isPrivate = (target: Shareable): boolean => wantsPrivate || innerPath(target) !== ''
    const [first] = targets
    const name = first === undefined || isPrivate(first) ? undefined : publishedName(first)
    if (wantsIpns && name === undefined) {
      throw new UsageError('only a whole published name can have an IPNS address. Create one with `publish`')
    }

    let info = await infoOf(context)
    if (flags.links || targets.some(isPrivate)) requireLinks(info)
    if (gateway === 'off') return await disableGateway(context, info)
    if (gateway === 'on') info = await enableGateway(context, info, true)
    if (flags.links) return await listPrivate(context, info, targets)
    if (wantsIpns && first !== undefined && name !== undefined) {
      return await shareWithIpns(
        context,
        info,
        { name, ...key },
        async () => await markShared(context, first)
      )
    }
    if (targets.length === 0) {
      return await (flags.status || gateway === 'on'
        ? out.value(info, () => statusText(info))
        : listPublic(context, info))
    }
    if (targets.some(isPrivate) ? info.url === '' : !canShare(info)) {
      info = await enableGateway(context, info, false)
      if (info.url === '') throw new UsageError('the gateway has no address for links. Set gateway.url in service.json')
    }

    const notes: string[] = []
    let failed = 0
    for (const target of targets) {
      const request = {
        ...target,
        label,
        expiresIn: expireIn && Math.round(expireIn / 1000),
        allowHidden: flags.allowHidden || undefined
      }
      const isDone = await attempt(context, titleOf(target), async () => {
        if (isPrivate(target)) printNotes(context, await sharePrivately(context, info, request))
        else notes.push(...await sharePublicly(context, info, target, flags.allowHidden))
      })
      if (!isDone) failed++
    }
    printNotes(context, notes)
    failOn(failures(failed, 'file'), 'was shared')
  }
})
