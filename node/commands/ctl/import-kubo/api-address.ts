/** Parses the address of kubo's API, in the forms in which users know it. */
import { resolve } from 'node:path'
import { encodableAddress } from '../../../../src/base/encoding/parse-address.ts'
import { unixProtocol } from '../../../../src/content/ipfs/kubo/http.ts'
import { originOf } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { UsageError } from '../command.ts'
import { secretVariable } from './context.ts'

const maxLength = 1024

const socketOrigin = (path: string): string => `${unixProtocol}//${encodeURIComponent(resolve(path))}`

function parse (address: string): string | undefined {
  if (/^\/(?:ip[46]|dns[46]?|dnsaddr)\//.test(address)) return originOf(encodableAddress(address))
  // kubo writes the path of a socket as it is, and other programs encode its slashes.
  if (/^\/unix\/%2F/i.test(address)) return socketOrigin(decodeURIComponent(address.slice('/unix/'.length)))
  if (/^(?:\/unix\/|unix:|\.{0,2}\/)/.test(address)) {
    return socketOrigin(address.replace(/^(?:\/unix(?=\/)|unix:(?:\/\/)?)/, ''))
  }
  const url = /^https?:\/\//i.test(address) ? address : /^[^/]+:\d+$/.test(address) ? `http://${address}` : undefined
  if (url === undefined) return undefined
  const { origin, pathname, username, password, search, hash } = new URL(url)
  if (username + password + search + hash !== '') return undefined
  // A reverse proxy can serve the API below a path.
  return origin + pathname.replace(/\/$/, '').replace(/\/(?:api\/v0|webui)$/, '')
}

/** Returns the URL of the API, without `/api/v0`. The error omits the address, which may contain a password. */
export function apiOrigin (address: string): string {
  let cause: unknown
  try {
    const origin = address.length > maxLength ? undefined : parse(address)
    if (origin !== undefined && URL.canParse(origin)) return origin
  } catch (error) {
    cause = error
  }
  throw new UsageError(
    "the address of kubo's API must look like http://127.0.0.1:5001, 127.0.0.1:5001, /ip4/127.0.0.1/tcp/5001 or "
      + `/run/ipfs/api.sock. Put any credentials in $${secretVariable}`,
    { cause }
  )
}
