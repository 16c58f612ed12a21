/** Clients that keep adding and reading files. They retry nothing, and record every failure. */
import { randomBytes, randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorText } from '../../../../src/base/component.ts'
import type { Machine } from '../../support/machines.ts'
import type { Content } from '../../support/stored-bytes.ts'

export interface Server extends Machine {
  readonly peer: string
}

export interface AcknowledgedFile extends Content {
  /** The allocations in the response to the add. */
  readonly holders: readonly string[]
  /** A read can leave a cached copy. The other files are therefore read only from their holders. */
  readonly isReadEverywhere: boolean
}

async function bodyOf (url: string, init?: RequestInit): Promise<Buffer> {
  const response = await fetch(url, init)
  const body = Buffer.from(await response.arrayBuffer())
  if (!response.ok) throw new Error(`HTTP status ${response.status}: ${body.toString()}`)
  return body
}

export async function read ({ url }: Server, { cid, bytes }: Content): Promise<void> {
  if (!bytes.equals(await bodyOf(`${url}/ipfs/${cid}`))) throw new Error(`${cid} has the wrong content`)
}

export class Clients {
  readonly files: AcknowledgedFile[] = []
  readonly failures: string[] = []
  /** The servers on which an add is permitted to report that it has pinned its file with too few copies so far. */
  excused: readonly Server[] = []
  /** The name of the server of each such add. */
  readonly shortAdds: string[] = []
  reads = 0
  /** If false, requests are rare, so that a long wait adds few files. */
  isBusy = true
  readonly #running = new Map<Server, () => Promise<void>>()

  attach (server: Server): void {
    const abort = new AbortController()
    const repeat = async (name: string, request: () => Promise<void>): Promise<void> => {
      while (!abort.signal.aborted) {
        await request().catch((error: unknown) => {
          this.failures.push(`${new Date().toISOString()} ${name} on ${server.name}: ${errorText(error)}`)
        })
        await sleep(this.isBusy ? 500 : 10_000)
      }
    }
    const loops = [
      repeat('add', async () => await this.#add(server)),
      repeat('read', async () => await this.#read(server))
    ]
    this.#running.set(server, async () => {
      abort.abort()
      await Promise.all(loops)
    })
  }

  /** Sends no more requests to these servers, and waits for the running ones, as a load balancer does. */
  async detach (...servers: readonly Server[]): Promise<void> {
    await Promise.all(servers.map(async (server) => await this.#running.get(server)?.()))
  }

  async #add (server: Server): Promise<void> {
    const { url, name } = server
    const wasExcused = this.excused.includes(server)
    const [bytes, body] = [randomBytes(5000), new FormData()]
    body.append('file', new Blob([bytes]), 'file')
    // A streamed response would report an error only in its trailer.
    const response = await bodyOf(`${url}/add?cid-version=1&stream-channels=false`, { method: 'POST', body })
      .catch((error: unknown) => {
        const isExcused = wasExcused || this.excused.includes(server)
        if (!isExcused || !errorText(error).includes('"error_code":"fewer_copies"')) throw error
        return undefined
      })
    if (response === undefined) return void this.shortAdds.push(name)
    const [{ cid, allocations }] = JSON.parse(response.toString()) as [{ cid: string, allocations: string[] }]
    this.files.push({ cid, bytes, holders: allocations.toSorted(), isReadEverywhere: this.files.length % 4 === 0 })
  }

  async #read (server: Server): Promise<void> {
    const files = this.files.filter(({ holders, isReadEverywhere }) =>
      isReadEverywhere || holders.includes(server.peer)
    )
    const file = files[randomInt(Math.max(1, files.length))]
    if (file === undefined) return
    await read(server, file)
    this.reads++
  }
}
