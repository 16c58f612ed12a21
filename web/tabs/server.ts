/** Runs in the leader tab and serves API requests from the other tabs. */
import type { Api } from '../../src/api/api.ts'
import { localTransport } from '../../src/api/client/requests/transport.ts'
import { errorText } from '../../src/base/component.ts'
import { errorCodeOf } from '../../src/base/error-codes.ts'
import type { TabChannel } from './channel.ts'
import type { TabMessage } from './messages.ts'
import { maxChunk, window } from './messages.ts'
import { untilGone } from './presence.ts'

type TabRequest = Extract<TabMessage, { kind: 'request' }>

/** The response headers that are forwarded to clients. */
const exposedHeaders = ['content-type', 'content-length'] as const
/** Maximum number of concurrent requests from other tabs. */
const maxRequests = 256

/** Identifies this tab as the leader for a cluster. */
export interface Leadership {
  readonly leader: string
  readonly cluster: string
  /**
   * Rejects if another tab became the leader while this tab was frozen. Returns undefined if no check is needed.
   * @default leadership is never checked
   */
  readonly confirm?: (() => Promise<void> | undefined) | undefined
  /** @default navigator.locks */
  readonly locks?: Pick<LockManager, 'request'> | undefined
}

/** Announces this tab as the leader and serves requests from the other tabs until the returned function is called. */
export function serveTabs (channel: TabChannel, api: Api, { leader, cluster, confirm, locks }: Leadership): () => void {
  const running = new Map<string, Responder>()
  /** IDs of the client tabs that are being watched, so that their requests can be aborted when they close. */
  const watched = new Set<string>()
  const stop = new AbortController()
  const watch = async (tab: string): Promise<void> => {
    if (watched.has(tab)) return
    watched.add(tab)
    // Ignores the rejection, which happens only when this tab stops serving.
    await untilGone(tab, stop.signal, locks).catch(() => {})
    watched.delete(tab)
    for (const responder of running.values()) if (responder.tab === tab) responder.abort()
  }
  /**
   * True if another tab is the leader of a different cluster. Requests that do not name their leader in `to` are then
   * ignored, because they may be meant for that tab.
   */
  let hasOtherLeader = false
  const accept = (request: TabRequest): void => {
    if (running.has(request.id) || (request.to === undefined ? hasOtherLeader : request.to !== leader)) return
    if (running.size >= maxRequests) {
      channel.send({ kind: 'fail', id: request.id, message: 'too many concurrent requests from other tabs' })
      return
    }
    const responder = new Responder(channel, api, leader, request.from)
    running.set(request.id, responder)
    void watch(request.from)
    void responder.run(request).finally(() => {
      running.delete(request.id)
    })
  }
  const announce = (): void => {
    channel.send({ kind: 'leader', leader, cluster })
  }
  const handle = (message: TabMessage): void => {
    if (message.kind === 'who') announce()
    else if (message.kind === 'abort') running.get(message.id)?.abort()
    else if (message.kind === 'read') running.get(message.id)?.read(message.chunks)
    else if (message.kind === 'request') accept(message)
    else if (message.kind === 'leader' && message.cluster !== cluster) hasOtherLeader = true
  }
  let confirming: Promise<void> | undefined
  const stopListening = channel.listen((message) => {
    // Confirm that this tab is still the leader before handling the message. Otherwise, a message could be handled
    // twice if another tab took over while this tab was frozen.
    confirming ??= confirm?.()?.finally(() => {
      confirming = undefined
    })
    if (confirming === undefined) handle(message)
    else {
      // A rejection means that this tab is no longer the leader, so the message is dropped.
      confirming.then(() => {
        handle(message)
      }, () => {})
    }
  })
  announce()
  // Prompts the leaders of other clusters to announce themselves.
  channel.send({ kind: 'who' })
  return () => {
    stopListening()
    stop.abort(new Error('this tab stopped serving requests from other tabs'))
    for (const responder of running.values()) responder.abort()
  }
}

class Responder {
  /** The ID of the requesting tab. */
  readonly tab: string
  readonly #channel: TabChannel
  readonly #api: Api
  readonly #leader: string
  readonly #abort = new AbortController()
  #credit = window
  #wake: () => void = () => {}

  constructor (channel: TabChannel, api: Api, leader: string, tab: string) {
    this.tab = tab
    this.#channel = channel
    this.#api = api
    this.#leader = leader
  }

  abort (): void {
    this.#abort.abort(new Error('the requesting tab closed or canceled the request'))
    this.#wake()
  }

  read (chunks: number): void {
    this.#credit = Math.min(window, this.#credit + chunks)
    this.#wake()
  }

  /** Handles the request and streams the response to the requesting tab. Never rejects. */
  async run ({ id, method, url, headers, body }: TabRequest): Promise<void> {
    const { signal } = this.#abort
    try {
      const response = await localTransport(this.#api)({ method, url, headers, body, signal })
      this.#channel.send({
        kind: 'head',
        id,
        leader: this.#leader,
        status: response.status,
        headers: exposedHeaders.flatMap((name) => {
          const value = response.header(name)
          return value === null ? [] : [[name, value] as const]
        })
      })
      for await (const bytes of response.body) {
        for (let from = 0; from < bytes.length; from += maxChunk) {
          await this.#takeCredit()
          signal.throwIfAborted()
          // Copies the bytes with `slice`, because posting a view would clone its whole underlying buffer.
          this.#channel.send({ kind: 'data', id, bytes: bytes.slice(from, from + maxChunk) })
        }
      }
      this.#channel.send({ kind: 'end', id, trailers: await response.trailers })
    } catch (error) {
      if (!signal.aborted) {
        this.#channel.send({
          kind: 'fail',
          id,
          message: errorText(error).slice(0, 4096),
          errorCode: errorCodeOf(error)
        })
      }
    }
  }

  async #takeCredit (): Promise<void> {
    while (this.#credit === 0 && !this.#abort.signal.aborted) {
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#wake = resolve
      await promise
    }
    this.#credit--
  }
}
