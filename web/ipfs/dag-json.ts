/**
 * A minimal dag-json decoder that handles links and plain JSON values. This is enough for tabs, which decode dag-json
 * only to resolve paths. The full library also handles bytes and big integers, but adds 4 kB gzipped.
 */
import { CID } from 'multiformats/cid'

export const code = 0x0129

const isLink = (value: unknown): value is { readonly '/': string } =>
  typeof value === 'object' && value !== null && '/' in value && typeof value['/'] === 'string'
  && Object.keys(value).length === 1

export const decode = (bytes: Uint8Array): unknown =>
  JSON.parse(
    new TextDecoder('utf-8', { fatal: true }).decode(bytes),
    (_, value: unknown) => isLink(value) ? CID.parse(value['/']) : value
  )
