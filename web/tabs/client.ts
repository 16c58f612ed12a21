/** In every other tab: sends calls to the tab that runs the peer. */
import type { ClientRequest, ClientResponse, Transport } from '../../src/api/client/transport.ts'
import type { HeaderList } from '../../src/api/http/response.ts'
import { toStream } from '../../src/api/http/response.ts'
import { onAbort } from '../../src/async/signals.ts'
import { LeaderGoneError } from '../errors.ts'
import type { TabChannel } from './channel.ts'
import type { TabMessage } from './messages.ts'
import { decodeTabMessage, window } from './messages.ts'
import { beThere } from './presence.ts'

/** Chunks after which the other tab is told that they were read. */
const acknowledgeEvery = 8

export interface TabClient {
  readonly transport: Transport
  /** Whether somebody waits for an answer, or for the rest of one. */
  readonly isAsked: () => boolean
  /** Ends the calls that are under way. */
  readonly fail: (error: Error) => void
  /**
   * Called when there is no other leader any more. Calls that can continue with another leader go to `next`, and the
   * others fail.
   * @default all of them fail
   */
  readonly close: (next?: Transport) => void
}

export interface TabClientOptions {
  /** What the leader is to be a member of. */
  readonly cluster: string
  /** @default the browser's */
  readonly locks?: Pick<LockManager, 'request'> | undefined
}

const nobody: Transport = async () => {
  throw new LeaderGoneError()
}

/** Requests wait for a leader. A GET without an answer is sent again to the next one. */
export function tabClient (channel: TabChannel, { cluster, locks }: TabClientOptions): TabClient {
  const tab = crypto.randomUUID()
  const present = beThere(tab, locks)
  // Each call hears of it.
  present.catch(() => {})
  const calls = new Map<string, Call>()
  /** Calls that are about to be made. */
  let preparing = 0
  /** Who is asked since this was closed. */
  let successor: Transport | undefined
  const stopListening = channel.listen((message) => {
    if (message.kind === 'leader' && message.cluster === cluster) {
      for (const call of calls.values()) call.leaderSpeaks(message.leader)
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
    isAsked: () => preparing + calls.size > 0,
    fail: (error) => {
      for (const call of calls.values()) call.fail(error)
    },
    close: (next = nobody) => {
      successor = next
      stopListening()
      for (const call of calls.values()) call.handOver(next)
      present.then((leave) => {
        leave()
      }, () => {})
    }
  }
}

/** A BroadcastChannel carries texts and Blobs as they are; the browser keeps a large Blob on disk. */
export async function plainBody (body: ClientRequest['body']): Promise<string | Blob | undefined> {
  return body === undefined || typeof body === 'string' || body instanceof Blob
    ? body
    : await new Response(toStream(body)).blob()
}

type Answer = Extract<TabMessage, { kind: 'head' | 'data' | 'end' | 'fail' }>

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
  /** Whom this was sent to, as far as it is known. */
  #leader: string | undefined
  #answered = false
  #ended = false
  #failure: Error | undefined
  #wake: () => void = () => {}
  #read = 0

  constructor (components: CallComponents) {
    this.#components = components
    this.#head.promise.catch(() => {})
    this.#trailers.promise.catch(() => {})
  }

  async response (): Promise<ClientResponse> {
    const { channel, request: { signal } } = this.#components
    const leave = onAbort(signal, (reason) => {
      this.#give(reason as Error)
    })
    void this.#trailers.promise.finally(leave).catch(() => {})
    // The answer to this question makes it be sent.
    channel.send({ kind: 'who' })
    return await this.#head.promise
  }

  leaderSpeaks (leader: string): void {
    if (this.#ended || this.#leader === leader) return
    const mayAsk = this.#mayAsk
    this.#leader = leader
    if (mayAsk) this.#ask()
    else this.fail(new LeaderGoneError())
  }

  handOver (next: Transport): void {
    if (this.#ended) return
    if (!this.#mayAsk) return this.fail(new LeaderGoneError())
    const { request, body } = this.#components
    this.#finish()
    this.#trailers.resolve([])
    next({ ...request, body }).then(this.#head.resolve, this.#head.reject)
  }

  receive (answer: Answer): void {
    if (this.#ended) return
    if (answer.kind === 'head') {
      this.#answered = true
      this.#head.resolve({
        status: answer.status,
        body: this.#bodyOf(),
        trailers: this.#trailers.promise,
        header: (name) => answer.headers.find(([known]) => known === name.toLowerCase())?.[1] ?? null
      })
    } else if (answer.kind === 'data') {
      // A leader waits when the window is full. Whoever sends more is no leader.
      if (this.#chunks.length >= window) this.#give(new Error('another tab sent more than was asked for'))
      else this.#chunks.push(answer.bytes)
      this.#wake()
    } else if (answer.kind === 'end') {
      this.#finish()
      this.#trailers.resolve(answer.trailers ?? [])
    } else {
      this.fail(new Error(answer.message))
    }
  }

  fail (error: Error): void {
    if (this.#ended) return
    this.#failure = error
    this.#finish()
    this.#head.reject(error)
    this.#trailers.reject(error)
  }

  /**
   * Whether a new leader may get this call: it was sent to nobody before, or it changes nothing and has no answer yet.
   */
  get #mayAsk (): boolean {
    return this.#leader === undefined || (this.#components.request.method === 'GET' && !this.#answered)
  }

  #ask (): void {
    const { id, tab, channel, body, request: { method, url, headers } } = this.#components
    const message = { kind: 'request', id, from: tab, to: this.#leader, method, url, headers, body } as const
    // Nobody would take it, and nobody answer.
    if (decodeTabMessage(message) === undefined) {
      this.fail(new Error('this call is too long to be passed on to another tab'))
    } else channel.send(message)
  }

  /** Nobody here wants the rest. */
  #give (reason: Error): void {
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
      this.#give(new Error('the answer was not read to its end'))
    }
  }
}
