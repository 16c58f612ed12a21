/** Routes for the `backup` and `restore` commands. Only servers have these routes. */
import { cid, integer, optional, struct } from '../../base/encoding/json-codec.ts'
import { carType, rawType } from '../http/media-types.ts'
import { define, whole } from './definition.ts'

export const backupApi = define({
  pinBlock: {
    method: 'GET',
    path: '/pinset/blocks/:cid',
    scopes: ['read'],
    query: {
      root: cid.about('the pin that contains the block. Its holders are asked first'),
      timeout: optional(whole()).about('how long to search for the block, in ms. The default is 60000')
    },
    doc: {
      summary: 'Download one block of a pin',
      answers: { 200: { description: 'the block', content: { [rawType]: {} } } },
      failures: { 404: 'this peer has no pin editor', 500: 'no peer supplied the block in time' }
    }
  },
  pinImport: {
    method: 'POST',
    path: '/pinset/import',
    scopes: ['admin'],
    response: struct({ copies: integer.about('the number of peers that have stored the blocks') }),
    doc: {
      summary: 'Store the blocks of a pin from a backup, and add the pin unless it exists',
      description:
        'A new pin keeps its options and its date, is not shared, and is allocated anew. An existing pin stays unchanged, and its holders receive the blocks.',
      returns: 'the result',
      bodyType: carType,
      body:
        'a raw block with the JSON `{"pin", "size"}`, then the blocks of the pin, root first, then the raw block again',
      failures: {
        400: 'invalid body',
        404: 'this peer has no pin editor',
        409: 'the pinset is not synchronized, or a shard is missing',
        500: 'the pin is invalid, or no peer stored the blocks'
      }
    }
  }
})
