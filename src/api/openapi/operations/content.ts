/** OpenAPI operation for uploading content. */
import type { Operation } from '../operation.ts'
import { streamOf } from '../operation.ts'
import { addParameters, pinOptionParameters } from '../parameters.ts'
import { boolean, listOf, object, orNull, text } from '../schema.ts'
import { ref } from '../values.ts'

const existing = object({ cid: text(), name: text(), shared: boolean(), sharded: boolean() })
const result = { anyOf: [ref('Added'), object({ existing })] }
const added = streamOf(
  result,
  'the added files and directories. Each directory follows its contents, and the root is last. Entries are streamed once the upload has been read, or during the upload with `progress=true`. With `stream-channels=false`, they are sent as one array at the end',
  { 'X-Chunked-Output': '1 if the response is streamed' }
)
const parts = {
  type: 'object',
  properties: { file: listOf(text(undefined, { contentMediaType: 'application/octet-stream' })) }
}

export const contentOperations = {
  add: {
    scopes: ['pin'],
    summary: 'Add and pin files or a CAR file',
    parameters: [...pinOptionParameters, ...addParameters],
    body: {
      description: 'one part per file, in depth-first order; the file name of each part is its path',
      content: { 'multipart/form-data': { schema: parts } }
    },
    answers: {
      200: {
        ...added,
        content: {
          ...added.content,
          'application/json': { 'x-item-schema': { anyOf: [result, orNull(listOf(result))] } }
        }
      }
    },
    failures: {
      400: 'invalid parameters or malformed upload; nothing is pinned',
      500:
        'failed to add or pin the upload. If streaming has already started, the error is sent at the end of the response instead'
    }
  }
} satisfies Record<string, Operation>
