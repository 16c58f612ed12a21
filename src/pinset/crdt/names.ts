/** Block IDs and key normalization. */
import { base32upper } from 'multiformats/bases/base32'
import type { CID } from 'multiformats/cid'
import { maxKeyLength } from './limits.ts'

/** Returns a block's ID: `/` followed by its multihash in base32. The codec and CID version are ignored. */
export const multihashKey = (cid: CID): string => '/' + base32upper.baseEncode(cid.multihash.bytes)

const idText = /^\/[A-Z2-7]+$/

/**
 * Normalizes a key as a slash-separated path, as Go peers do. Returns undefined if the key is too long, is empty after
 * normalization, or escapes the root with `..`.
 */
export function cleanKey (name: string): string | undefined {
  if (name.length > maxKeyLength) return undefined
  if (idText.test(name)) return name
  const parts: string[] = []
  for (const part of name.toWellFormed().split('/')) {
    if (part === '..') { if (parts.pop() === undefined) return undefined }
    else if (part !== '' && part !== '.') parts.push(part)
  }
  return parts.length === 0 ? undefined : `/${parts.join('/')}`
}

/** Normalizes a block ID. Returns undefined if it is invalid. */
export function cleanId (name: string): string | undefined {
  const id = cleanKey(name)
  return id !== undefined && idText.test(id) ? id : undefined
}
