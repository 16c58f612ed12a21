/**
 * Serves the dashboard's static files at `/webui`. The files need no authentication, as they contain no cluster data.
 * The dashboard's API calls are authenticated like any others.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Pages } from '../../src/api/api.ts'
import { contentTypeOf } from '../../src/api/http/media-types.ts'
import { respondWith } from '../../src/api/http/representation.ts'
import type { HeaderList } from '../../src/api/http/response.ts'
import { ApiResponse } from '../../src/api/http/response.ts'
import { packageFolder } from '../package-folder.ts'
import { pagePolicy } from './csp.ts'

const common: HeaderList = [
  ['Content-Security-Policy', `${pagePolicy}; frame-ancestors 'none'`],
  ['X-Content-Type-Options', 'nosniff'],
  ['Referrer-Policy', 'no-referrer']
]
const notBuilt = 'The dashboard is not built: run `npm run build` in the pinswarm repository, then reload this page.\n'
/** Returns true if the file name contains a content hash added by the build. */
const isHashed = (path: string): boolean => /^assets\/.+-[\w-]{8}\.\w+$/.test(path)

/** Returns the folder of the built dashboard, both in a clone and in an installed package. */
export const webUiFolder = (from?: string): string => join(packageFolder(from), 'dist', 'webui')

const plain = (status: number, text: string, headers: HeaderList = []): ApiResponse =>
  new ApiResponse({
    status,
    headers: [['Content-Type', 'text/plain; charset=utf-8'], ...common, ...headers],
    body: text
  })

const toDashboard = (): ApiResponse => new ApiResponse({ status: 307, headers: [['Location', '/webui/'], ...common] })

/**
 * Maps a URL path to a relative file path. Returns undefined if a path segment starts with a dot or contains characters
 * that need escaping, because the dashboard has no such files.
 */
function fileOf (path: string): string | undefined {
  if (path === '') return 'index.html'
  return path.split('/').every((segment) => /^[\w-][\w.-]*$/.test(segment)) ? path : undefined
}

async function contentOf (folder: string, file: string): Promise<Uint8Array | undefined> {
  try {
    return await readFile(join(folder, file))
  } catch (error) {
    if (
      error instanceof Error && 'code' in error
      && ['ENOENT', 'EISDIR', 'ENOTDIR', 'ENAMETOOLONG'].includes(String(error.code))
    ) return undefined
    throw error
  }
}

/**
 * Serves the files of a folder under `/webui/`. Files are read on each request, so a rebuild takes effect immediately.
 */
export const webUi = (folder: string): Pages => async ({ method, headers }, path) => {
  // Redirect only browsers from `/` to the dashboard. Other clients get a 404, as they do from the Go implementation.
  if (path === '/' && method === 'GET' && headers.get('accept')?.includes('text/html') === true) return toDashboard()
  if (path !== '/webui' && !path.startsWith('/webui/')) return undefined
  if (method !== 'GET' && method !== 'HEAD') {
    return plain(405, 'the dashboard only supports GET and HEAD\n', [['Allow', 'GET, HEAD']])
  }
  if (path === '/webui') return toDashboard()
  const file = fileOf(path.slice('/webui/'.length))
  const content = file === undefined ? undefined : await contentOf(folder, file)
  if (file === undefined || content === undefined) {
    return plain(404, existsSync(join(folder, 'index.html')) ? 'dashboard file not found\n' : notBuilt)
  }
  return respondWith({
    type: contentTypeOf(file),
    etag: `"${createHash('sha256').update(content).digest('base64url').slice(0, 22)}"`,
    cacheControl: isHashed(file) ? 'public, max-age=31536000, immutable' : 'no-cache',
    // Pass the body as a function instead of a `Seekable`, which supports ranges but would not be compressed.
    body: () => ({ body: content })
  }, headers).with(common)
}
