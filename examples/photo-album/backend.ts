/** Serves the page, and gives each user who signs in an upload token. No photo passes through it. */
import type { IncomingMessage, RequestListener } from 'node:http'
import { extname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { type ClientOptions, ClusterClient } from 'pinswarm/client'
import { build, type Rolldown } from 'vite'
import { signIn } from './accounts.ts'

export interface BackendOptions {
  /** The address of the REST API. */
  readonly api: string
  /** The address of the gateway, which serves the links. */
  readonly gateway: string
  /** Credentials with admin rights. They never reach the page. */
  readonly credentials: ClientOptions['credentials']
  readonly accountsFolder: string
}

/** The response to a sign-in. */
export interface Session extends Pick<BackendOptions, 'api' | 'gateway'> {
  readonly user: string
  readonly token: string
  readonly maxBytes: number
}

type Reply = readonly [status: number, body: string | Uint8Array, type?: string | undefined]

const maxBytes = 50_000_000
const types: Record<string, string> = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' }

/** Bundles the page in memory, and returns the reply for each path. */
async function bundlePage (): Promise<Map<string, Reply>> {
  const root = join(import.meta.dirname, 'page')
  const result = await build({ root, configFile: false, logLevel: 'error', build: { write: false } })
  const replies = new Map<string, Reply>()
  for (const file of (result as Rolldown.RolldownOutput).output) {
    const body = file.type === 'chunk' ? file.code : file.source
    replies.set(`/${file.fileName.replace('index.html', '')}`, [200, body, types[extname(file.fileName)]])
  }
  return replies
}

export async function createBackend (
  { api, gateway, credentials, accountsFolder }: BackendOptions
): Promise<RequestListener> {
  const admin = new ClusterClient({ url: api, credentials })
  const page = await bundlePage()
  const issued = new Map<string, { readonly token: string, readonly createdAt: number }>()

  /** Reuses a token for an hour, so that repeated sign-ins cannot fill the server's list of tokens. */
  async function tokenFor (owner: string): Promise<string> {
    const known = issued.get(owner)
    if (known !== undefined && Date.now() - known.createdAt < 3_600_000) return known.token
    const created = await admin.tokens.create({ owner, scopes: ['publish', 'share'], maxBytes, expires: '12h' })
    issued.set(owner, created)
    return created.token
  }

  async function replyTo (request: IncomingMessage): Promise<Reply> {
    const [path = ''] = request.url?.split('?') ?? []
    if (request.method !== 'POST' || path !== '/session') return page.get(path) ?? [404, 'Not found']
    if (!(Number(request.headers['content-length']) <= 1000)) return [413, 'Use a shorter password.']
    const form = new URLSearchParams(await text(request))
    const [user, password] = [form.get('user')?.trim().toLowerCase() ?? '', form.get('password') ?? '']
    if (!/^[a-z0-9_-]{1,64}$/.test(user)) return [400, 'Use only a–z, digits, - and _ in your name.']
    if (password.length < 8) return [400, 'Use a password of at least 8 characters.']
    if (!await signIn(accountsFolder, user, password)) {
      return [403, 'Wrong password. If you are new, choose another name.']
    }
    const session: Session = { user, token: await tokenFor(user), maxBytes, api, gateway }
    return [200, JSON.stringify(session), 'application/json']
  }

  return (request, response) => {
    const send = ([status, body, type = 'text/plain']: Reply): void => {
      response.writeHead(status, { 'Content-Type': `${type}; charset=utf-8`, 'Cache-Control': 'no-store' }).end(body)
    }
    replyTo(request).then(send, (error: unknown) => {
      process.stderr.write(`${String(error)}\n`)
      send([500, 'The album is unavailable. Try again later.'])
    })
  }
}
