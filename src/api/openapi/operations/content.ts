/** OpenAPI operations for uploading and downloading content. */
import { carType, directoryType, rawType, symlinkType } from '../../http/media-types.ts'
import type { Operation } from '../operation.ts'
import { inHeader, inQuery, streamOf } from '../operation.ts'
import { addParameters, pinOptionParameters } from '../parameters.ts'
import { listOf, orNull, text } from '../schema.ts'
import { ref } from '../values.ts'

const added = streamOf(
  'Added',
  'what was added, once the upload has been read (with `progress=true` meanwhile, too): directories after what is in them, the root last; with `stream-channels=false` one list on one line, when all is done',
  { 'X-Chunked-Output': '1 where it streams' }
)
const parts = {
  type: 'object',
  properties: { file: listOf(text(undefined, { contentMediaType: 'application/octet-stream' })) }
}

const headers = {
  Etag: 'the CID, quoted; with `.raw` appended for a block, and absent for a CAR file',
  Vary: 'Accept',
  'X-Unixfs-Mode': 'the stored permission bits in octal, if any',
  'X-Unixfs-Mtime': 'the stored modification time in Unix seconds with a fraction, if any',
  'Content-Security-Policy': 'content is no page of this origin; a PDF needs none',
  'X-Content-Type-Options': 'nosniff'
}
const ofFiles = { ...headers, 'Accept-Ranges': 'bytes', 'Content-Disposition': 'the name that was asked for' }
const entries = { 'x-item-schema': ref('DirectoryEntry') }

const content = {
  summary: 'Content that the cluster keeps',
  path: { path: { description: 'a CID, and maybe a path below it', schema: text(undefined, { minLength: 1 }) } },
  parameters: [
    inQuery('filename', 'a name for a file, which also says its type; scripts come as text', text()),
    inQuery('download', '`true`: a file with a `filename` is to be saved', text()),
    inQuery(
      'format',
      '`raw` for the block, `car` for the DAG. Takes precedence over Accept. Other formats are refused',
      text()
    ),
    inQuery('dag-scope', 'with `format=car`: `all` (default), or `block` for only the blocks on the path', text()),
    inQuery(
      'timeout',
      'how long to search for the content, such as `90s`. The default is `20s`; with `0`, only the timeout of the IPFS connector applies',
      text()
    ),
    inHeader('Range', 'a part of a file', text()),
    inHeader('If-None-Match', 'the Etag of what is there already', text())
  ],
  answers: {
    200: {
      description: 'a file as its bytes, a directory as a JSON value for each entry, a symlink as its target',
      headers: ofFiles,
      content: {
        '*/*': {},
        [directoryType]: entries,
        [`${directoryType}; status=line`]: entries,
        [symlinkType]: { schema: text() },
        [rawType]: {},
        [carType]: {}
      }
    },
    206: { description: 'the part', headers: { ...ofFiles, 'Content-Range': 'which part' }, content: { '*/*': {} } },
    304: { description: 'it is what is there already', headers },
    416: {
      description: 'the file has no such part',
      headers: { ...headers, 'Content-Range': 'how long the file is' }
    }
  },
  failures: {
    400: 'the path or a parameter is invalid, or the format is not supported',
    404: 'the path does not exist, or the IPFS connector reports a missing block',
    406: 'Accept names only formats that are not supported',
    500: 'the content cannot be read',
    504: 'the content was not found within the timeout'
  }
} satisfies Operation

export const contentOperations = {
  add: {
    summary: 'Add files, or a CAR file, and pin what comes of it',
    parameters: [...pinOptionParameters, ...addParameters],
    body: {
      description: 'a part for each file, depth first; the file name of a part is its path',
      content: { 'multipart/form-data': { schema: parts } }
    },
    answers: {
      200: {
        ...added,
        content: {
          ...added.content,
          'application/json': { 'x-item-schema': { anyOf: [ref('Added'), orNull(listOf(ref('Added')))] } }
        }
      }
    },
    failures: {
      400: 'the parameters or the upload cannot be read: nothing is pinned',
      500: 'what was uploaded cannot be added or pinned. Where the answer has begun, its end says so'
    }
  },
  content,
  contentHead: { ...content, summary: 'The status and headers of GET, without the body' }
} satisfies Record<string, Operation>
