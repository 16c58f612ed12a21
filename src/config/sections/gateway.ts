/** The `gateway` section. */
import { plainCid } from '../../encoding/content-name.ts'
import { amount, field, text } from '../schema/fields.ts'
import { schema, type SchemaValues } from '../schema/schema.ts'
import { oneOf, stringsOfMultiaddrs, textMap } from '../schema/value-types.ts'

const extension = true

const checkUrl = (url: string): string | undefined =>
  url === '' || (/^https?:\/\/[^/?#@\s]+\/?$/.test(url) && URL.canParse(url))
    ? undefined
    : 'must be an http or https address without a path, such as https://files.example.com'

function checkSites (sites: Readonly<Record<string, string>>): string | undefined {
  for (const [host, cid] of Object.entries(sites)) {
    if (!/^[a-z\d-]+(?:\.[a-z\d-]+)*$/.test(host)) {
      return `${JSON.stringify(host)} must be a lowercase host name without a scheme or port`
    }
    try {
      plainCid(cid)
    } catch {
      return `the value for ${host} must be the CID of a pin`
    }
  }
  return undefined
}

/** The [public gateway](../sharing.md), which is disabled without this section. */
export const gatewaySchema = schema({
  /** The TCP addresses or Unix sockets on which the gateway listens. If empty, this peer runs no gateway. */
  listenMultiaddress: field(stringsOfMultiaddrs, [], { extension }),
  /**
   * The address with which share links begin. It may belong to the gateway of another peer. If empty, it is derived
   * from `listen_multiaddress`.
   */
  url: text('', { extension, check: checkUrl }),
  /** `shared` serves only shared pins. `all` makes every pin public, for mirrors. */
  serve: field(oneOf('shared', 'all'), 'shared', { extension }),
  /** The [websites](../sharing.md#websites): the CID of a public pin for each host name. A running peer reloads them. */
  sites: field(textMap, {}, { extension, check: checkSites }),
  /** The average number of requests per second for one client, with bursts of ten times as many. 0 is unlimited. */
  clientRate: amount(100, { extension }),
  /** The number of concurrent requests for one client. 0 is unlimited. */
  clientRequests: amount(128, { extension }),
  /** The number of concurrent CAR files, TAR files and directory listings for one client. 0 is unlimited. */
  clientWalks: amount(4, { extension }),
  /** The number of concurrent requests for all clients. Each buffers up to 8 blocks. 0 is unlimited. */
  maxRequests: amount(512, { extension })
})

export type GatewayConfig = SchemaValues<typeof gatewaySchema>
