/** A session with a cluster in memory, whose events the test tells. */
import { createApi } from '../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../src/api/client.ts'
import type { ApiEvent } from '../../../src/api/events.ts'
import type { Live, Session } from '../../../web/dashboard/session/session.ts'
import { MemoryCluster } from '../../api/memory-cluster.ts'

export class TestSession implements Session {
  readonly mode = 'remote'
  readonly title = 'test'
  readonly cluster = new MemoryCluster()
  readonly client: ClusterClient
  readonly live: Live
  /** Answers with this in their path are held back until it resolves. */
  held: { readonly path: string, readonly until: Promise<unknown> } | undefined
  /** Answers that were held back. */
  holding = 0
  readonly #listeners = new Set<(event: ApiEvent) => void>()

  constructor () {
    const ask = localTransport(createApi(this.cluster))
    this.client = new ClusterClient({
      url: 'http://test.invalid',
      transport: async (request) => {
        const answer = await ask(request)
        if (this.held === undefined || !request.url.includes(this.held.path)) return answer
        const chunks: Uint8Array[] = []
        for await (const chunk of answer.body) chunks.push(chunk)
        this.holding++
        await Promise.race([
          this.held.until,
          new Promise((_, reject) => {
            request.signal.addEventListener('abort', () => {
              reject(request.signal.reason as Error)
            })
          })
        ])
        return {
          ...answer,
          body: (async function* () {
            yield* chunks
          })()
        }
      }
    })
    this.live = {
      state: 'live',
      failure: undefined,
      onState: () => () => {},
      retry: () => {},
      subscribe: (types, listener) => {
        const hear = (event: ApiEvent): void => {
          if (types.includes(event.type)) listener(event)
        }
        this.#listeners.add(hear)
        return () => {
          this.#listeners.delete(hear)
        }
      }
    }
  }

  tell (event: ApiEvent): void {
    for (const listener of this.#listeners) listener(event)
  }
  readonly add: Session['add'] = (entries, options) => this.client.add(entries, options)
  readonly close = async (): Promise<void> => {}
  readonly leave = async (): Promise<void> => {}
}
