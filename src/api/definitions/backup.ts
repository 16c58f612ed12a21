/** Routes for the `backup` and `restore` commands. Only servers have these routes. */
import { boolean, checked, cid, type Codec, integer, listOf, optional, struct } from '../../base/encoding/json-codec.ts'
import { carType, rawType } from '../http/media-types.ts'
import { define, whole } from './definition.ts'

/** The maximum number of blocks in one request. */
export const maxBlocks = 256

export const blockList = <T>(item: Codec<T>): Codec<readonly T[]> =>
  checked(listOf(item), ({ length }) => length <= maxBlocks, `at most ${maxBlocks} blocks can be requested at once`)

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
  pinBlocks: {
    method: 'POST',
    path: '/pinset/blocks',
    scopes: ['read'],
    body: struct({
      blocks: blockList(struct({ cid, root: cid.about('the pin that contains the block') }))
    }),
    maxBody: 2 ** 18,
    doc: {
      summary: 'Download those of several blocks that are available at once',
      description:
        'The response ends when no block has arrived for 2 seconds. Request a block that it lacks with `GET /pinset/blocks/{cid}`, which searches longer and reports the error.',
      body: 'the blocks',
      answers: { 200: { description: 'the blocks, in any order', content: { [carType]: {} } } },
      failures: { 400: 'invalid body', 404: 'this peer has no pin editor' }
    }
  },
  pinImport: {
    method: 'POST',
    path: '/pinset/import',
    scopes: ['admin'],
    response: struct({
      copies: integer.about('the number of peers that have stored the blocks'),
      added: optional(listOf(boolean)).about('for each pin in `others`, whether it was added')
    }),
    doc: {
      summary: 'Store the blocks of a pin from a backup, and add the pin unless it exists',
      description:
        'A new pin keeps its options and its date, is not shared, and is allocated anew. An existing pin stays unchanged, and its holders receive the blocks. If the pin has only one block, `others` can list up to 255 more such pins with the same replication factors. Their blocks follow its block.',
      returns: 'the result',
      bodyType: carType,
      body:
        'a raw block with the JSON `{"pin", "size", "others"}`, then the blocks of the pin, root first, then the raw block again',
      failures: {
        400: 'invalid body',
        404: 'this peer has no pin editor',
        409: 'the pinset is not synchronized, or a shard is missing',
        500: 'the pin is invalid, or no peer stored the blocks'
      }
    }
  }
})
