/** Streams audio and video from a peer in this browser, by answering the range requests of `public/media-worker.js`. */
import type { ClusterClient } from '../../../src/api/client.ts'
import { parseRange } from '../../../src/api/http/range.ts'
import { blobOf } from './read.ts'

/** The most bytes in one response. The player requests the rest when it needs it. */
const maxRange = 2 * 2 ** 20
/** How long the worker may take to start, in ms. */
const startTimeout = 10_000

export interface Stream {
  readonly cid: string
  readonly size: number
  readonly type: string
}

interface Reply extends ResponseInit {
  readonly body?: Blob
}

/** Starts the worker. Returns false if the browser refuses, as it does for a page with a self-signed certificate. */
async function startWorker (): Promise<boolean> {
  if (!('serviceWorker' in navigator)) return false
  const workers = navigator.serviceWorker
  if (workers.controller !== null) return true
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const timer = setTimeout(resolve, startTimeout, false)
  workers.addEventListener('controllerchange', () => resolve(true), { once: true })
  workers.register('media-worker.js').then(async () => {
    ;(await workers.ready).active?.postMessage('claim', [])
  }).catch(() => resolve(false))
  return await promise.finally(() => clearTimeout(timer))
}

async function replyTo (
  client: ClusterClient,
  { cid, size, type }: Stream,
  header: string | null,
  signal: AbortSignal
): Promise<Reply> {
  const range = parseRange(header, BigInt(size)) ?? { offset: 0n, length: BigInt(size) }
  if (range === 'unsatisfiable') return { status: 416, headers: { 'Content-Range': `bytes */${size}` } }
  const offset = Number(range.offset)
  const limit = Math.min(Number(range.length), maxRange)
  const body = await blobOf(client.cat(cid, { offset, signal, timeout: 0 }), { limit, type })
  const headers = {
    'Accept-Ranges': 'bytes',
    'Content-Length': String(body.size),
    'Content-Range': `bytes ${offset}-${offset + body.size - 1}/${size}`
  }
  return { status: 206, headers, body }
}

/** Returns a URL that a player can use until `signal` aborts, or undefined if there is no service worker. */
export async function streamUrl (
  client: ClusterClient,
  stream: Stream,
  signal: AbortSignal
): Promise<string | undefined> {
  if (!await startWorker()) return undefined
  const url = new URL(`media/${stream.cid}`, location.href).href
  const onRequest = ({ data, ports: [port] }: MessageEvent<{ url: string, range: string | null }>): void => {
    if (data.url !== url) return
    void replyTo(client, stream, data.range, signal)
      .catch((): Reply => ({ status: 502 }))
      .then((reply) => port?.postMessage(reply))
  }
  navigator.serviceWorker.addEventListener('message', onRequest, { signal })
  navigator.serviceWorker.startMessages()
  return url
}
