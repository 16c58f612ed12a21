/** `ipfs-cluster-ctl share` and `unshare`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { canShare, exposureNotes, linkNotes, networkNotes, shareLink } from '../../../../src/api/client/share-links.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import { plural } from '../../../../src/encoding/counts.ts'
import type { JsonObject } from '../../../../src/encoding/go/json.ts'
import { asObject, asText } from '../../../../src/encoding/go/json.ts'
import { printable } from '../../../../src/encoding/printable.ts'
import { shareKey } from '../../../../src/pin/sharing.ts'
import type { CtlContext } from '../command.ts'
import { command, toggle, UsageError } from '../command.ts'
import { failOn } from '../lists/lists.ts'
import { namesNote, resolveCids } from '../names.ts'

async function infoOf ({ client, signal }: CtlContext): Promise<SharingInfo> {
  try {
    return await clientOf(sharingApi, client, { signal }).sharing()
  } catch (cause) {
    if (!(cause instanceof Error && 'code' in cause && cause.code === 404)) throw cause
    throw new UsageError(
      'this peer cannot share pins, because it runs Go IPFS Cluster or an older pinswarm. Use --host to contact another peer',
      { cause }
    )
  }
}

/** Sets or removes the mark of each pin, and calls `report` for those that succeed. Returns the number of failures. */
async function mark (
  { client, signal, err }: CtlContext,
  cids: readonly string[],
  isShared: boolean,
  report: (pin: JsonObject, isChanged: boolean) => Promise<void>
): Promise<number> {
  let failed = 0
  for (const cid of cids) {
    for await (const result of client.pinSet([cid], { metadata: { [shareKey]: isShared ? cid : null } }, { signal })) {
      if (result['outcome'] !== 'failed') await report(asObject(result['pin'], 'pin'), result['outcome'] === 'changed')
      else {
        failed++
        err(`${cid}: ${printable(asText(result['error'], 'error'))}\n`)
      }
    }
  }
  return failed
}

const problems = (failed: number): string[] => failed === 0 ? [] : [`${plural(failed, 'pin')} failed`]

function statusText (info: SharingInfo): string {
  const { url, public_network, announce } = info
  const lines = [
    `Gateway:      ${url === '' ? 'none' : url}`,
    `Public IPFS:  ${info.kubo ? 'managed by kubo' : public_network ? 'on' : 'off'}`,
    ...announce === undefined ? [] : [
      `Announced:    ${announce.announced} of ${plural(announce.roots, 'public pin')} on this peer`,
      `Reachability: ${announce.reachability}`,
      `Addresses:    ${announce.addresses.join(', ') || 'none'}`
    ],
    ...networkNotes(info),
    ...exposureNotes(info)
  ]
  return lines.map((line) => `${printable(line)}\n`).join('')
}

const announceNote =
  'This peer announces the shared pins that it holds in the public DHT. `share --status` shows the progress.'

export const share = command({
  usage: '[NAME|CID]…',
  notes: namesNote,
  description:
    `Makes pins public, and prints their links. Anyone who knows the CID can then read the pin and everything that it links
to, through the gateway of any peer. Without arguments, lists the links of all shared pins.

The peer needs a gateway: set gateway.listen_multiaddress, or gateway.url if another peer runs it. On the public IPFS
network, other nodes find a shared pin by its CID if a peer that holds it has ipfs_connector.helia.announce enabled.

A scoped token needs the scopes read, pin and share. A kubo publishes everything that it stores, independently of
this command.`,
  examples: [
    ['share photos', 'make a pin public, and print its link'],
    ['share', 'list the shared pins'],
    ['share --status', 'show whether other IPFS nodes can find and reach this peer']
  ],
  flags: { status: toggle('show the gateway, the number of announced pins, and whether the peer is reachable') },
  run: async (context) => {
    const { client, args, out, err, signal } = context
    const cids = await resolveCids(context, args)
    if (context.flags.status && cids.length > 0) throw new UsageError('--status takes no CID')
    const info = await infoOf(context)
    if (context.flags.status) return await out.value(info, () => statusText(info))
    const print = async (pin: JsonObject): Promise<void> => {
      const [cid, name] = [asText(pin['cid'], 'cid'), asText(pin['name'], 'name')]
      const url = shareLink(info, cid, name)
      await out.value({ cid, name, url }, () => `${printable(cids.length === 0 ? `${url} | ${name}` : url)}\n`)
    }
    if (cids.length === 0) {
      for await (const pin of client.allocations({ filter: 'all', signal })) {
        if (asObject(pin['metadata'] ?? {}, 'metadata')[shareKey] === pin['cid']) await print(pin)
      }
      for (const note of [...networkNotes(info), ...exposureNotes(info)]) err(`${printable(note)}\n`)
      return
    }
    if (!canShare(info)) {
      throw new UsageError(
        'nothing was shared, because this peer has no gateway. Add "gateway": { "listen_multiaddress": "/ip4/0.0.0.0/tcp/8090" } to its service.json, and restart it'
      )
    }
    const failed = await mark(context, cids, true, print)
    const notes = [...info.announce === undefined ? [] : [announceNote], ...linkNotes(info)]
    if (failed < cids.length) { for (const note of notes) err(`${printable(note)}\n`) }
    failOn(problems(failed), 'was shared')
  }
})

export const unshare = command({
  usage: '<NAME|CID>…',
  notes: namesNote,
  description:
    `Makes shared pins private again. Connected peers stop serving them within seconds, and end running downloads. Copies
that others have already made remain. Content that is also part of another shared pin stays public.`,
  examples: [['unshare photos', 'end the share link of a pin']],
  flags: {},
  run: async (context) => {
    const { args, out, err } = context
    if (args.length === 0) throw new UsageError('give the name or CID of a shared pin. `share` lists them')
    const cids = await resolveCids(context, args)
    const info = await infoOf(context)
    const failed = await mark(context, cids, false, async (pin, changed) => {
      const cid = asText(pin['cid'], 'cid')
      await out.value({ cid, changed }, () => `${cid} ${changed ? 'is no longer shared' : 'was not shared'}\n`)
    })
    if (failed < cids.length) {
      const notes = [
        'Copies that were already downloaded or cached remain.',
        ...info.announce === undefined || info.serves_all
          ? []
          : ['The DHT lists this peer as a provider for up to 48 more hours.'],
        ...exposureNotes(info)
      ]
      for (const note of notes) err(`${note}\n`)
    }
    failOn(problems(failed), 'was unshared')
  }
})
