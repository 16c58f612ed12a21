/** The route that reports how this server makes shared pins available. */
import type { Infer } from '../../base/encoding/json-codec.ts'
import { boolean, choice, integer, listOf, object, optional, text } from '../../base/encoding/json-codec.ts'
import { define, route } from './definition.ts'
import { ipnsAddress } from './ipns.ts'

const announce = object({
  reachability: choice(['reachable', 'unreachable', 'unknown'])
    .about('whether DHT servers could connect in the last check'),
  addresses: listOf(text.about('an address in the provider records')),
  advice: text.about('unless the peer is reachable, the reason or the remedy'),
  roots: integer.about('the number of public pins that this peer holds'),
  announced: integer.about('the number of them whose provider records were confirmed, and have not expired'),
  entries: optional(object({ total: integer, announced: integer })).about(
    'the same two numbers for the files and folders inside those pins, if `announce_entries` is set'
  ),
  error: text.about('the reason why the last attempt to announce failed; empty if it succeeded'),
  gateway_omission: optional(text).about(
    'if `announce_gateway` is set but `addresses` omits the address of the gateway, the reason and the remedy'
  )
})
export type AnnounceInfo = Infer<typeof announce>
/** Whether other nodes can connect to the public IPFS node. */
export type ReachabilityInfo = Pick<AnnounceInfo, 'reachability' | 'advice'>
export type SharingInfo = Infer<typeof sharingApi.sharing.response>

export const sharingApi = define({
  sharing: route('GET', '/sharing', ['read'], {
    response: object({
      url: text.about('the address with which share links begin; empty if the peer knows no gateway'),
      serves_all: boolean.about('a listener of this peer also serves pins that are not shared'),
      public_network: boolean.about('the embedded store is on the public IPFS network'),
      kubo: boolean.about('the peer uses kubo, which publishes its content by itself'),
      private_links: optional(boolean).about('the peer has the routes below `/sharing/`'),
      link_search: optional(boolean).about('`POST /sharing/parents` can search the private links'),
      site_hosts: optional(listOf(text)).about(
        "the hosts and patterns on which this peer's gateway serves published sites"
      ),
      announce: optional(announce),
      partial: optional(boolean).about('true for an upload token, which gets no sites, announcements and addresses'),
      ipns_addresses: optional(boolean).about('the peer has the routes below `/sharing/ipns`'),
      ipns: optional(listOf(ipnsAddress)).about('the IPNS addresses of published names, if there are any')
    })
  }).about({
    summary: 'Get the address of share links, and what this peer makes public',
    description: 'To share a pin, set its metadata entry `pinswarm.share` to its own CID with `POST /pinset/edit`.',
    returns: 'the settings of this peer, with `announce` if it announces its public pins in the DHT'
  }),
  unreached: route('GET', '/sharing/unreached', ['read'], {
    response: object({
      servers: listOf(object({
        name: text,
        may_serve: boolean.about('it may have a gateway, a node on the public network, or an IPNS key'),
        has_jobs: boolean.about('it has a job that publishes or syncs')
      }))
    })
  }).about({
    summary: 'List the servers that may not know of an unshare or a removal',
    description: 'It first sends the withdrawals to the other trusted servers, and waits for up to 10 seconds.',
    returns: 'up to 16 trusted servers that are offline or have not confirmed, first those that may serve content'
  })
})
