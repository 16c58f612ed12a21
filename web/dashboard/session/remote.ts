/** A session with a remote peer, using its REST API over HTTP. */
import type { Transport } from '../../../src/api/client.ts'
import { ClusterClient, webTransport } from '../../../src/api/client.ts'
import type { Account } from '../../../src/api/client/account.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { httpStatus } from '../problem.ts'
import { AccountWatch } from './account.ts'
import { contentLinksAt } from './content-links.ts'
import { LiveStream } from './event-stream.ts'
import {
  forgetLogin,
  forgetPeer,
  type Login,
  rememberCustomerToken,
  rememberedAdminToken,
  rememberedToken
} from './saved-settings.ts'
import type { Session } from './session.ts'

/** Returns true if the error means that the API requires credentials. */
export const isUnauthorized = (error: unknown): boolean => httpStatus(error) === 401

export interface RemoteOptions {
  /** The API's base URL, such as `http://127.0.0.1:9094`. */
  readonly url: string
  readonly login?: Login | undefined
  /** Set if `login` is an upload token. */
  readonly account?: Account | undefined
}

// `credentials: 'omit'` suppresses the browser's own login prompt on a 401, so that the page can handle the error.
const fetchWithoutPrompt: typeof fetch = async (input, init) => await fetch(input, { ...init, credentials: 'omit' })

/** Only the default transport reports the progress of an upload, whose body is then a stream. */
const transport: Transport = async (request) => {
  const isStream = typeof request.body === 'object' && !(request.body instanceof Blob)
  return await webTransport(isStream ? undefined : fetchWithoutPrompt)(request)
}

/** Creates a client for a remote API. */
export const remoteClient = ({ url, login }: RemoteOptions): ClusterClient =>
  new ClusterClient({ url, credentials: login, transport })

/** Creates a client that sends a token instead of the session's credentials. */
export const tokenClient = (url: string, token: string): ClusterClient =>
  new ClusterClient({ url, credentials: { token }, transport })

export interface RemoteHooks {
  /** Called when the user leaves the session. */
  readonly onLeft: () => void
  /** Called when the peer requires credentials or rejects the current ones. */
  readonly onRefused: () => void
}

/** Creates a client that tells the account about each change of a name. */
const customerClient = (url: string, account: AccountWatch): ClusterClient =>
  new ClusterClient({
    url,
    credentials: { token: account.token },
    transport: async (request) =>
      await transport(request).finally(() => {
        if (request.method !== 'GET' && request.url.startsWith(`${url}/names/`)) account.noteChange()
      })
  })

/** Opens a session with a remote API. The caller has already checked that the API responds. */
export function remoteSession (options: RemoteOptions, { onLeft, onRefused }: RemoteHooks): Session {
  const { login } = options
  const account = options.account && login && 'token' in login
    ? new AccountWatch(login.token, options.account)
    : undefined
  const client = account === undefined ? remoteClient(options) : customerClient(options.url, account)
  const probe = async (given: AbortOptions): Promise<void> => {
    await (account === undefined ? client.version(given) : client.account.get(given)).catch((error: unknown) => {
      if (isUnauthorized(error)) onRefused()
      throw error
    })
  }
  const live = new LiveStream({ events: (given) => account?.events(client, given) ?? client.events(given), probe })
  const running = live.run()
  const close = async (): Promise<void> => {
    live.stop()
    await running
  }
  return {
    mode: 'remote',
    url: options.url,
    client,
    account,
    live,
    close,
    inviter: () => {
      const token = options.login === undefined
        ? rememberedAdminToken(options.url) ?? rememberedToken(options.url)
        : undefined
      return token === undefined
        ? client
        : tokenClient(options.url, token)
    },
    title: new URL(options.url).host,
    // An upload token gets no download tickets.
    contentLinks: account === undefined ? contentLinksAt(options.url, login, fetchWithoutPrompt) : undefined,
    leave: async () => {
      await close()
      forgetLogin(options.url)
      rememberCustomerToken(options.url, undefined)
      forgetPeer()
      onLeft()
    }
  }
}
