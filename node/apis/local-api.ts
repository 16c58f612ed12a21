/**
 * Manages the `api` file in a peer's folder, which lists the addresses of the running REST API, one multiaddr per line.
 * Local commands use it to find the API, even if the port was set by an environment variable or chosen by the OS. If
 * the first line is `tls`, the API uses HTTPS.
 */
import { rmSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import type { Logger } from '../../src/base/component.ts'
import { errorText } from '../../src/base/component.ts'
import type { Config } from '../../src/config/config.ts'
import type { Folder } from '../folder/folder.ts'
import type { HttpServer } from '../http/server.ts'
import { readIfExists } from '../system/files.ts'

const pathIn = (folder: Folder): string => folder.at('api')

/**
 * Replaces the wildcard addresses `0.0.0.0` and `::` with loopback addresses, because some systems cannot connect to a
 * wildcard address.
 */
export const dialable = (address: string): string =>
  address.replace(/^\/ip4\/0\.0\.0\.0\//, '/ip4/127.0.0.1/').replace(/^\/ip6\/::\//, '/ip6/::1/')

/** Wraps the server so that it writes the `api` file on start and removes the file on stop. */
export const withApiFile = (server: HttpServer, folder: Folder, isTls: boolean, log: Logger): HttpServer => ({
  ...server,
  start: async () => {
    await server.start()
    const lines = server.addresses().filter((address) => !address.includes('/p2p/')).map(dialable)
    try {
      // Remove the file before writing it, because a file left over from a crash may belong to another user.
      rmSync(pathIn(folder), { force: true })
      // Write synchronously, so that the file exists before the API sends its first response.
      writeFileSync(pathIn(folder), [...isTls ? ['tls'] : [], ...lines, ''].join('\n'))
    } catch (error) {
      // Log a warning instead of throwing, so that the peer can start on a full disk.
      log.warn(
        `failed to write ${pathIn(folder)}. Pass --host to pinswarm commands to reach this peer. Cause:`,
        errorText(error)
      )
    }
  },
  stop: async () => {
    const removing = rm(pathIn(folder), { force: true }).catch((error: unknown) => {
      log.debug(`failed to remove ${pathIn(folder)}:`, errorText(error))
    })
    await Promise.all([server.stop(), removing])
  }
})

/** How a command on the same machine connects to the REST API. */
export interface LocalApi {
  /** Multiaddresses, separated by commas. */
  readonly host: string
  /**
   * Whether to use HTTPS. Clients do not verify the certificate, because it is not issued for the local address. This
   * is safe, because the connection never leaves the machine.
   */
  readonly https: boolean
  readonly credentials: { readonly user: string, readonly password: string } | undefined
  /** Set if the caller has read the folder's `admin.token`. */
  readonly adminToken?: string | undefined
}

/**
 * Reads the REST API's addresses from the `api` file. Returns undefined if no peer with a REST API runs in the folder.
 */
export async function localApi (folder: Folder, { restapi }: Config['api']): Promise<LocalApi | undefined> {
  const lines = (await readIfExists(pathIn(folder)))?.split('\n') ?? []
  const host = lines.filter((line) => line.startsWith('/')).join(',')
  const [credentials] = Object.entries(restapi?.basicAuthCredentials ?? {}).map(([user, password]) => ({
    user,
    password
  }))
  return host === '' ? undefined : { host, https: lines[0] === 'tls', credentials }
}
