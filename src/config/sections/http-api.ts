/** `api.restapi` and `api.pinsvcapi`, which have the same keys. */
import { multiaddr } from '@multiformats/multiaddr'
import { field, flag, headerSizeLimit, minute, optionalDuration, second, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { credentialsKind, headersMap, stringsOfMultiaddrs, textList } from '../schema/value-types.ts'

/** Rejects invalid header names, which would make every response fail. */
function checkHeaderNames (headers: Readonly<Record<string, readonly string[]>>): string | undefined {
  const invalid = Object.keys(headers).find((name) => !/^[\w!#$%&'*+.^`|~-]+$/.test(name))
  return invalid === undefined ? undefined : `${JSON.stringify(invalid)} is not a valid header name`
}

const httpApiSchema = (port: number) =>
  schema({
    /** The TCP addresses or Unix sockets on which the API listens. */
    httpListenMultiaddress: field(stringsOfMultiaddrs, [multiaddr(`/ip4/127.0.0.1/tcp/${port}`)], {
      zeroIsDefault: true
    }),
    /** A PEM certificate file, which enables HTTPS. A renewed certificate is loaded without a restart. */
    sslCertFile: text('', { hide: 'when zero', zeroIsDefault: true }),
    /** The PEM private key file for `ssl_cert_file`. Set both or neither. */
    sslKeyFile: text('', { hide: 'when zero', zeroIsDefault: true }),
    /** The timeout for reading a whole request, including its body. `0s` disables it. */
    readTimeout: optionalDuration(0),
    /** The timeout for reading the request headers. `0s` disables it. */
    readHeaderTimeout: optionalDuration(5 * second),
    /** The timeout from the end of the request headers to the end of the response. `0s` disables it. */
    writeTimeout: optionalDuration(0),
    /** How long an idle keep-alive connection stays open. `0s` disables the timeout. */
    idleTimeout: optionalDuration(2 * minute),
    /** The size limit for request headers in bytes, at least 4096. As in Go, another 4096 bytes are tolerated. */
    maxHeaderBytes: headerSizeLimit,
    /**
     * The addresses of a separate libp2p host that also [serves the API](../apis.md#the-api-over-libp2p). Requires `id`
     * and `private_key`.
     */
    libp2pListenMultiaddress: field(stringsOfMultiaddrs, [], { hide: 'when zero', zeroIsDefault: true }),
    /** The peer ID of that libp2p host. */
    id: text('', { hide: 'when zero', zeroIsDefault: true }),
    /** The private key of that libp2p host, in base64. */
    privateKey: text('', { hide: 'when zero', zeroIsDefault: true, secret: true }),
    /**
     * The users for HTTP basic authentication; `null` disables authentication. A running peer reloads the users, but
     * enabling or disabling authentication requires a restart.
     */
    basicAuthCredentials: field<Readonly<Record<string, string>> | null>(credentialsKind, null, {
      secret: true,
      check: (value) =>
        value !== null && Object.keys(value).length === 0 ? 'must be null or contain at least one user' : undefined
    }),
    /** The file to which the access log is appended. If empty, requests go to the peer's log. */
    httpLogFile: text(''),
    /** Additional response headers, as a list of values for each header name. */
    headers: field(headersMap, {}, { secret: true, check: checkHeaderNames }),
    /**
     * The origins of the [web pages](../security.md#web-pages) that may call the API. An entry may contain one `*` as
     * a wildcard. `*` alone usually [does not admit every page](../reference/permissions.md#origins-and-hosts). An
     * empty list allows no cross-origin requests.
     */
    corsAllowedOrigins: field(textList, ['*'], { whenMissing: [] }),
    /**
     * The HTTP methods that those pages may use. A cross-origin request that changes state is rejected unless its
     * origin and method are allowed.
     */
    corsAllowedMethods: field(textList, ['GET'], { whenMissing: [] }),
    /**
     * The request headers that those pages may send; `*` allows all. An empty list allows `Accept`, `Content-Type` and
     * `X-Requested-With`.
     */
    corsAllowedHeaders: field(textList, []),
    /** The response headers that those pages may read. */
    corsExposedHeaders: field(textList, ['Content-Type', 'X-Stream-Output', 'X-Chunked-Output', 'X-Content-Length'], {
      whenMissing: []
    }),
    /** Whether CORS responses include `Access-Control-Allow-Credentials: true`. */
    corsAllowCredentials: flag(true, { whenMissing: false }),
    /** How long a browser may cache a preflight response. `0s` omits the `Access-Control-Max-Age` header. */
    corsMaxAge: optionalDuration(0, { emptyVariable: 'taken' })
  }, (values) => {
    if ((values.sslCertFile === '') !== (values.sslKeyFile === '')) {
      return {
        key: values.sslCertFile === '' ? 'ssl_cert_file' : 'ssl_key_file',
        reason: 'ssl_cert_file and ssl_key_file must be set together'
      }
    }
    const overLibp2p = [values.id !== '', values.privateKey !== '', values.libp2pListenMultiaddress.length > 0]
    if (overLibp2p.includes(true) && overLibp2p.includes(false)) {
      return {
        key: 'libp2p_listen_multiaddress',
        reason: 'id, private_key and libp2p_listen_multiaddress must be set together'
      }
    }
    return undefined
  })

/** The [REST API](../apis.md#the-rest-api), which `ipfs-cluster-ctl` and the dashboard use. */
export const restApiSchema = httpApiSchema(9094)
/** The [Pinning Service API](../apis.md#the-pinning-service-api), which `ipfs pin remote` uses. */
export const pinsvcApiSchema = httpApiSchema(9097)

export type HttpApiConfig = SchemaValues<typeof restApiSchema>
