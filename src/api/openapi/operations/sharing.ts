/** The OpenAPI operation for share links. */
import type { Operation } from '../operation.ts'
import { jsonResponse } from '../operation.ts'
import { boolean, object, text } from '../schema.ts'

export const sharingOperations = {
  sharing: {
    summary: 'Get the address of share links, and what this peer makes public',
    description: 'To share a pin, set its metadata entry `pinswarm.share` to its own CID with `POST /pinset/edit`.',
    answers: {
      200: jsonResponse(
        'the settings of this peer',
        object({
          url: text('the address with which share links begin; empty if the peer knows no gateway'),
          serves_all: boolean('a listener of this peer also serves pins that are not shared'),
          public_network: boolean('the embedded store is on the public IPFS network'),
          kubo: boolean('the peer uses kubo, which publishes its content by itself')
        })
      )
    },
    failures: {}
  }
} satisfies Readonly<Record<string, Operation>>
