/** OpenAPI operations for uploading and downloading content. */
import { carType, directoryType, rawType, symlinkType } from '../../http/media-types.ts'
import type { Operation } from '../operation.ts'
import { cidInPath, inHeader, inQuery, jsonResponse, notACid, streamOf } from '../operation.ts'
import { addParameters, pinOptionParameters } from '../parameters.ts'
import { listOf, object, orNull, text } from '../schema.ts'
import { ref } from '../values.ts'

const added = streamOf(
  'Added',
  'the added files and directories. Each directory follows its contents, and the root is last. Entries are streamed once the upload has been read, or during the upload with `progress=true`. With `stream-channels=false`, they are sent as one array at the end',
  { 'X-Chunked-Output': '1 if the response is streamed' }
)
const parts = {
  type: 'object',
  properties: { file: listOf(text(undefined, { contentMediaType: 'application/octet-stream' })) }
}

const headers = {
  Etag: 'the CID in quotes. A raw block has the suffix `.raw`. CAR responses omit this header',
  Vary: 'Accept',
  'X-Unixfs-Mode': 'the stored permission bits in octal, if any',
  'X-Unixfs-Mtime': 'the stored modification time in Unix seconds with a fraction, if any',
  'Content-Security-Policy':
    'sandboxes the content so that its scripts cannot access the origin of this API; omitted for PDFs',
  'X-Content-Type-Options': 'nosniff'
}
const ofFiles = {
  ...headers,
  'Accept-Ranges': '`bytes` for a file or a block, otherwise `none`',
  'Content-Disposition': 'the requested file name'
}
const entries = { 'x-item-schema': ref('DirectoryEntry') }

const content = {
  summary: 'Download content from the cluster',
  path: { path: { description: 'a CID, optionally followed by a path', schema: text(undefined, { minLength: 1 }) } },
  parameters: [
    inQuery(
      'filename',
      'the file name to serve the content under; also sets the content type. Scripts are served as plain text',
      text()
    ),
    inQuery('download', '`true`: serve the file as an attachment; requires `filename`', text()),
    inQuery(
      'format',
      '`raw` for the block, `car` for the DAG. Takes precedence over Accept. Other formats are rejected',
      text()
    ),
    inQuery(
      'dag-scope',
      'the blocks to include with `format=car`: `all` (default) for the whole DAG, or `block` for only the blocks along the path',
      text()
    ),
    inQuery(
      'timeout',
      'how long to search for the content, such as `90s`. The default is `20s`; with `0`, only the timeout of the IPFS connector applies',
      text()
    ),
    inHeader('Range', 'the byte range of the file to return', text()),
    inHeader('If-Range', 'an Etag. If it is not the current one, Range is ignored', text()),
    inHeader('If-None-Match', 'the Etags of the cached copies, or `*`', text())
  ],
  answers: {
    200: {
      description: 'for a file, its bytes; for a directory, one JSON value per entry; for a symlink, its target',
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
    206: {
      description: 'the requested range',
      headers: { ...ofFiles, 'Content-Range': 'the returned byte range' },
      content: { '*/*': {} }
    },
    304: { description: 'the cached copy is current', headers: ofFiles },
    416: {
      description: 'the range is outside the file',
      headers: { ...headers, 'Content-Range': 'the file size' }
    }
  },
  failures: {
    400: 'the path or a parameter is invalid, or the format is not supported',
    404: 'the path does not exist, or the IPFS connector reports a missing block',
    406: 'the Accept header lists only unsupported formats',
    500: 'failed to read the content',
    504: 'the content was not found within the timeout'
  }
} satisfies Operation

export const contentOperations = {
  add: {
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
          'application/json': { 'x-item-schema': { anyOf: [ref('Added'), orNull(listOf(ref('Added')))] } }
        }
      }
    },
    failures: {
      400: 'invalid parameters or malformed upload; nothing is pinned',
      500:
        'failed to add or pin the upload. If streaming has already started, the error is sent at the end of the response instead'
    }
  },
  content,
  contentHead: { ...content, summary: 'Get the status code and headers of a download, without the body' },
  archive: {
    summary: 'Download a directory as a ZIP archive',
    path: { cid: cidInPath },
    parameters: [inQuery('name', 'the name of the archive and of the folder in it. The default is the CID', text())],
    answers: {
      200: {
        description: 'an uncompressed archive, in which a symlink is a file that contains its target',
        headers: { 'Content-Disposition': 'the file name', 'X-Content-Type-Options': 'nosniff' },
        content: { 'application/zip': {} }
      }
    },
    failures: {
      400: 'the CID is invalid or not a directory',
      409: 'the directory has more than 65,535 entries, or a path longer than 1,024 characters',
      500: 'failed to read the content',
      504: 'the directory was not found within 20 s'
    }
  },
  ticket: {
    summary: 'Get a ticket with which a browser can load one CID without credentials',
    description:
      'Add `?ticket=` to `/ipfs/{cid}` or `/archive/{cid}`. The ticket ends after an hour, when the peer restarts, or when the credentials of this request become invalid.',
    path: { cid: cidInPath },
    answers: {
      200: { ...jsonResponse('the ticket', object({ ticket: text() })), headers: { 'Cache-Control': 'no-store' } }
    },
    failures: { 400: notACid }
  }
} satisfies Record<string, Operation>
