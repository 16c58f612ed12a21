/** Requests a site as many visitors behind a reverse proxy would, and checks every response. */
import { brotliDecompressSync, gunzipSync } from 'node:zlib'
import { receive } from '../content/client.ts'
import type { SmallResponse } from '../load/connection.ts'
import { onConnections } from '../load/connection.ts'
import type { SiteFile } from './site.ts'

/** The number of client addresses. With this many, none reaches the gateway's default rate limit. */
const visitors = 1000
let requests = 0

function nextVisitor (): string {
  const number = requests++ % visitors
  return `X-Forwarded-For: 10.0.${number >> 8}.${number & 255}\r\n`
}

const headerOf = ({ head }: SmallResponse, name: string): string | undefined =>
  new RegExp(`\r\n${name}: *(.*)`, 'i').exec(head)?.[1]

function withoutFraming (chunked: string): string {
  let body = ''
  for (let at = 0; at < chunked.length;) {
    const start = chunked.indexOf('\r\n', at) + 2
    const size = Number.parseInt(chunked.slice(at, start), 16)
    body += chunked.slice(start, start + size)
    at = start + size + 2
  }
  return body
}

function decompress (body: string, encoding: string | undefined): string {
  if (encoding === undefined) return body
  return (encoding === 'br' ? brotliDecompressSync : gunzipSync)(Buffer.from(body, 'latin1')).toString('latin1')
}

export interface Traffic {
  readonly files: readonly SiteFile[]
  /** The URL path of the site. Without it, the Host header selects the site. */
  readonly prefix?: string
  readonly host?: string
  readonly acceptsCompression?: boolean
  /** Whether to send the ETag of a file once it is known, and to expect the status 304. */
  readonly revalidates?: boolean
}

export class Visitors {
  readonly #base: string
  readonly #traffic: Traffic
  readonly #etags = new Map<SiteFile, string>()
  /** The last compressed body of each file that was found correct. It spares the client most decompressions. */
  readonly #verified = new Map<SiteFile, string>()
  #next = 0

  constructor (base: string, traffic: Traffic) {
    this.#base = base
    this.#traffic = traffic
  }

  /**
   * Requests the files in turn for `span` ms, and at least `minimum` times. Returns the number of responses, and the
   * bytes of their bodies.
   */
  async browse (
    connections: number,
    span: number,
    minimum = 0
  ): Promise<{ readonly count: number, readonly bytes: number }> {
    const { files, prefix = '', host, acceptsCompression = false } = this.#traffic
    const encodings = acceptsCompression ? 'Accept-Encoding: gzip, br\r\n' : ''
    const end = performance.now() + span
    let [count, bytes] = [0, 0]
    await onConnections(this.#base, connections, async (connection) => {
      do {
        count++
        const file = files[this.#next++ % files.length]
        if (file === undefined) throw new Error('the site has no files')
        const etag = this.#etags.get(file)
        const headers = nextVisitor() + encodings + (etag === undefined ? '' : `If-None-Match: ${etag}\r\n`)
        const response = await connection.request('GET', `${prefix}/${file.path}`, { host, headers })
        if (response.status !== (etag === undefined ? 200 : 304)) {
          throw new Error(`GET ${prefix}/${file.path} returned ${response.head}`)
        }
        if (etag === undefined) this.#check(file, response)
        bytes += response.text.length
      } while (performance.now() < end || count < minimum)
    })
    return { count, bytes }
  }

  #check (file: SiteFile, response: SmallResponse): void {
    if (this.#traffic.revalidates === true) this.#etags.set(file, headerOf(response, 'etag') ?? '"missing"')
    if (response.text === file.content) return
    const body = headerOf(response, 'transfer-encoding') === undefined ? response.text : withoutFraming(response.text)
    if (body === this.#verified.get(file)) return
    if (decompress(body, headerOf(response, 'content-encoding')) !== file.content) {
      throw new Error(`the response for ${file.path} differs from the file`)
    }
    this.#verified.set(file, body)
  }
}

/** Requests a file from an offset on, as a video player does, and disconnects at the first bytes. Returns them. */
export async function seek (url: string, offset: number): Promise<Buffer> {
  let first = Buffer.alloc(0)
  await receive(url, { status: 206, headers: `${nextVisitor()}Range: bytes=${offset}-\r\n` }, (bytes) => {
    first = Buffer.from(bytes)
    return false
  })
  return first
}
