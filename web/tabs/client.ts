/** Runs in follower tabs and forwards API requests to the leader tab. */
import type { ClientRequest, ClientResponse, Transport } from '../../src/api/client/requests/transport.ts'
import type { HeaderList } from '../../src/api/http/response.ts'
import { toStream } from '../../src/api/http/response.ts'
import { onAbort } from '../../src/base/async/signals.ts'
import { CodedError, errorCodeOf } from '../../src/base/error-codes.ts'
import { LeaderGoneError } from '../errors.ts'
import type { TabChannel } from './channel.ts'
import type { TabMessage } from './messages.ts'
import { decodeTabMessage, window } from './messages.ts'
import { holdPresence } from './presence.ts'

/** Number of chunks to read before sending an acknowledgement to the leader. */
const acknowledgeEvery = 8

export interface TabClient {
  readonly transport: Transport
  /** Returns true if any request is waiting for all or part of its response. */
  readonly hasPending: () => boolean
  /** Fails all pending requests. */
  readonly fail: (error: Error) => void
  /**
   * Closes the client when there is no longer a leader tab to forward requests to. Pending requests that can be retried
   * are sent to the `next` transport, and the others fail. If `next` is omitted, every pending request fails.
   */
  readonly close: (next?: Transport) => void
}

export interface TabClientOptions {
  /** The cluster that the leader must belong to. */
  readonly cluster: string
  /** @default navigator.locks */
  readonly locks?: Pick<LockManager, 'request'> | undefined
}

const noLeader: Transport = async () => {
  throw new LeaderGoneError()
}

/**
 * Creates a client that sends requests to the leader tab, waiting until there is one. If the leader changes, unanswered
 * GET requests are resent to the new leader.
 */
export function tabClient (channel: TabChannel, { cluster, locks }: TabClientOptions): TabClient {
  const tab = crypto.randomUUID()
  const present = holdPresence(tab, locks)
  // Avoids an unhandled rejection. Each request awaits `present` and reports the error itself.
  present.catch(() => {})
  const calls = new Map<string, Call>()
  /** Number of requests that are being prepared and are not yet in `calls`. */
  let preparing = 0
  /** The transport that handles requests after `close`. */
  let successor: Transport | undefined
  const stopListening = channel.listen((message) => {
    if (message.kind === 'leader' && message.cluster === cluster) {
      for (const call of calls.values()) call.onLeader(message.leader)
    } else if (
      message.kind === 'head' || message.kind === 'data' || message.kind === 'end' || message.kind === 'fail'
    ) calls.get(message.id)?.receive(message)
  })
  return {
    transport: async (request) => {
      const id = crypto.randomUUID()
      let call: Call
      preparing++
      try {
        const [body] = await Promise.all([plainBody(request.body), present])
        request.signal.throwIfAborted()
        if (successor !== undefined) return await successor({ ...request, body })
        call = new Call({
          id,
          tab,
          channel,
          request,
          body,
          done: () => {
            calls.delete(id)
          }
        })
        calls.set(id, call)
      } finally {
        preparing--
      }
      return await call.response()
    },
    hasPending: () => preparing + calls.size > 0,
    fail: (error) => {
      for (const call of calls.values()) call.fail(error)
    },
    close: (next = noLeader) => {
      successor = next
      stopListening()
      for (const call of calls.values()) call.handOver(next)
      // Release this tab's presence lock. Ignore a rejection, which means that the lock was never acquired.
      present.then((leave) => {
        leave()
      }, () => {})
    }
  }
}

/**
 * Converts a request body to a string or Blob, which a BroadcastChannel can carry. Browsers keep large Blobs on disk.
 */
export async function plainBody (body: ClientRequest['body']): Promise<string | Blob | undefined> {
  return body === undefined || typeof body === 'string' || body instanceof Blob
    ? body
    : await new Response(toStream(body)).blob()
}

type Reply = Extract<TabMessage, { kind: 'head' | 'data' | 'end' | 'fail' }>

interface CallComponents {
  readonly id: string
  readonly tab: string
  readonly channel: TabChannel
  readonly request: ClientRequest
  readonly body: string | Blob | undefined
  readonly done: () => void
}

class Call {
  readonly #components: CallComponents
  readonly #head = Promise.withResolvers<ClientResponse>()
  readonly #trailers = Promise.withResolvers<HeaderList>()
  readonly #chunks: Uint8Array[] = []
  /** The leader that the request was sent to, if known. */
  #leader: string | undefined
  #hasResponse = false
  #ended = false
  #failure: Error | undefined
  #wake: () => void = () => {}
  #read = 0

  constructor (components: CallComponents) {
    this.#components = components
    // Avoids unhandled rejections. Callers that await these promises still receive the error.
    this.#head.promise.catch(() => {})
    this.#trailers.promise.catch(() => {})
  }

  async response (): Promise<ClientResponse> {
    const { channel, request: { signal } } = this.#components
    const leave = onAbort(signal, (reason) => {
      this.#cancel(reason as Error)
    })
    // Ignores the rejection, because the caller receives the same error from the response.
    void this.#trailers.promise.finally(leave).catch(() => {})
    // Asks which tab is the leader. The request itself is sent when the leader replies.
    channel.send({ kind: 'who' })
    return await this.#head.promise
  }

  onLeader (leader: string): void {
    if (this.#ended || this.#leader === leader) return
    const canSend = this.#canSend
    this.#leader = leader
    if (canSend) this.#send()
    else this.fail(new LeaderGoneError())
  }

  handOver (next: Transport): void {
    if (this.#ended) return
    if (!this.#canSend) return this.fail(new LeaderGoneError())
    const { request, body } = this.#components
    this.#finish()
    this.#trailers.resolve([])
    next({ ...request, body }).then(this.#head.resolve, this.#head.reject)
  }

  receive (reply: Reply): void {
    if (this.#ended) return
    if (reply.kind === 'head') {
      this.#hasResponse = true
      this.#head.resolve({
        status: reply.status,
        body: this.#bodyOf(),
        trailers: this.#trailers.promise,
        header: (name) => reply.headers.find(([known]) => known === name.toLowerCase())?.[1] ?? null
      })
    } else if (reply.kind === 'data') {
      // Cancel the request if the leader has sent more unacknowledged chunks than allowed. A correctly working leader
      // never does this.
      if (this.#chunks.length >= window) {
        this.#cancel(new Error('the leader tab sent more data than the flow-control window allows'))
      } else this.#chunks.push(reply.bytes)
      this.#wake()
    } else if (reply.kind === 'end') {
      this.#finish()
      this.#trailers.resolve(reply.trailers ?? [])
    } else {
      this.fail(new CodedError(reply.message, { errorCode: errorCodeOf(reply) }))
    }
  }

  fail (error: Error): void {
    if (this.#ended) return
    this.#failure = error
    this.#finish()
    this.#head.reject(error)
    this.#trailers.reject(error)
  }

  /** True if the request can be sent to a new leader: it has not been sent yet, or it is a GET with no response yet. */
  get #canSend (): boolean {
    return this.#leader === undefined || (this.#components.request.method === 'GET' && !this.#hasResponse)
  }

  #send (): void {
    const { id, tab, channel, body, request: { method, url, headers } } = this.#components
    const message = { kind: 'request', id, from: tab, to: this.#leader, method, url, headers, body } as const
    // Validates the message before sending it, because the leader would drop an invalid message and never respond.
    if (decodeTabMessage(message) === undefined) {
      this.fail(new Error('the request is too long to forward to the tab that runs the peer'))
    } else channel.send(message)
  }

  /** Cancels the request and notifies the leader. */
  #cancel (reason: Error): void {
    if (this.#ended) return
    this.#components.channel.send({ kind: 'abort', id: this.#components.id })
    this.fail(reason)
  }

  #finish (): void {
    this.#ended = true
    this.#components.done()
    this.#wake()
  }

  async *#bodyOf (): AsyncGenerator<Uint8Array> {
    try {
      while (true) {
        const chunk = this.#chunks.shift()
        if (chunk !== undefined) {
          if (++this.#read % acknowledgeEvery === 0) {
            this.#components.channel.send({ kind: 'read', id: this.#components.id, chunks: acknowledgeEvery })
          }
          yield chunk
          continue
        }
        if (this.#failure !== undefined) throw this.#failure
        if (this.#ended) return
        const { promise, resolve } = Promise.withResolvers<void>()
        this.#wake = resolve
        await promise
      }
    } finally {
      this.#cancel(new Error('the response body was not fully read'))
    }
  }
}
