/** `api.restapi` and `api.pinsvcapi`, which have the same keys. */
import { multiaddr } from '@multiformats/multiaddr'
import { field, flag, integer, minute, optionalDuration, second, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { credentialsKind, headersMap, stringsOfMultiaddrs, textList } from '../schema/value-types.ts'

/** Rejects invalid header names, which would make every response fail. */
function notAHeader (headers: Readonly<Record<string, readonly string[]>>): string | undefined {
  const wrong = Object.keys(headers).find((name) => !/^[\w!#$%&'*+.^`|~-]+$/.test(name))
  return wrong === undefined ? undefined : `${JSON.stringify(wrong)} cannot be the name of a header`
}

const httpApiSchema = (port: number) =>
  schema({
    httpListenMultiaddress: field(stringsOfMultiaddrs, [multiaddr(`/ip4/127.0.0.1/tcp/${port}`)], {
      zeroIsDefault: true
    }),
    sslCertFile: text('', { hide: 'when zero', zeroIsDefault: true }),
    sslKeyFile: text('', { hide: 'when zero', zeroIsDefault: true }),
    readTimeout: optionalDuration(0),
    readHeaderTimeout: optionalDuration(5 * second),
    writeTimeout: optionalDuration(0),
    idleTimeout: optionalDuration(2 * minute),
    maxHeaderBytes: integer(4096, {
      zeroIsDefault: true,
      check: (value) => value >= 4096 ? undefined : 'must be at least 4096'
    }),
    libp2pListenMultiaddress: field(stringsOfMultiaddrs, [], { hide: 'when zero', zeroIsDefault: true }),
    id: text('', { hide: 'when zero', zeroIsDefault: true }),
    privateKey: text('', { hide: 'when zero', zeroIsDefault: true, secret: true }),
    basicAuthCredentials: field<Readonly<Record<string, string>> | null>(credentialsKind, null, {
      secret: true,
      check: (value) =>
        value !== null && Object.keys(value).length === 0 ? 'must be null or name at least one user' : undefined
    }),
    httpLogFile: text(''),
    headers: field(headersMap, {}, { secret: true, check: notAHeader }),
    corsAllowedOrigins: field(textList, ['*'], { whenMissing: [] }),
    corsAllowedMethods: field(textList, ['GET'], { whenMissing: [] }),
    corsAllowedHeaders: field(textList, []),
    corsExposedHeaders: field(textList, ['Content-Type', 'X-Stream-Output', 'X-Chunked-Output', 'X-Content-Length'], {
      whenMissing: []
    }),
    corsAllowCredentials: flag(true, { whenMissing: false }),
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

export const restApiSchema = httpApiSchema(9094)
export const pinsvcApiSchema = httpApiSchema(9097)

export type HttpApiConfig = SchemaValues<typeof restApiSchema>
