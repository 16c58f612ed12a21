/** The OpenAPI operation for share links. */
import type { Operation } from '../operation.ts'
import { jsonResponse } from '../operation.ts'
import { boolean, choice, integer, listOf, object, text } from '../schema.ts'

const announce = object({
  reachability: choice(['reachable', 'unreachable', 'unknown'], 'whether DHT servers could connect in the last check'),
  addresses: listOf(text('an address in the provider records')),
  advice: text('unless the peer is reachable, the reason or the remedy'),
  roots: integer('the number of public pins that this peer holds'),
  announced: integer('the number of them whose provider records were confirmed, and have not expired'),
  error: text('the reason why the last attempt to announce failed; empty if it succeeded')
})

export const sharingOperations = {
  sharing: {
    summary: 'Get the address of share links, and what this peer makes public',
    description: 'To share a pin, set its metadata entry `pinswarm.share` to its own CID with `POST /pinset/edit`.',
    answers: {
      200: jsonResponse(
        'the settings of this peer, with `announce` if it announces its public pins in the DHT',
        object({
          url: text('the address with which share links begin; empty if the peer knows no gateway'),
          serves_all: boolean('a listener of this peer also serves pins that are not shared'),
          public_network: boolean('the embedded store is on the public IPFS network'),
          kubo: boolean('the peer uses kubo, which publishes its content by itself'),
          announce
        }, ['announce'])
      )
    },
    failures: {}
  }
} satisfies Readonly<Record<string, Operation>>
