/** Makes a pin or a name public, and private again. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import { asObject, asText } from '../../../base/encoding/go/json.ts'
import { errorCodeOf } from '../../../base/error-codes.ts'
import { splitPath } from '../../../content/ipfs/dag/path-below.ts'
import { type HiddenPaths, refuseHidden } from '../../../content/sites/hidden-files.ts'
import { nameNotFound, type NameVersion } from '../../../content/versions/names.ts'
import { usersPrefix } from '../../../content/versions/syntax.ts'
import type { Shareable } from '../../../features/sharing/titles.ts'
import { publishedName, shareableOf } from '../../../features/sharing/titles.ts'
import type { Identifier } from '../../../model/pin/pin.ts'
import { shareKey } from '../../../model/pin/sharing.ts'
import { linksApi } from '../../definitions/links.ts'
import { sharingApi } from '../../definitions/sharing.ts'
import { ApiError, hasStatus } from '../../errors.ts'
import { clientOf } from '../client-of.ts'
import type { JsonClient } from '../json-client.ts'
import { absent } from '../many.ts'
import { nameCalls } from '../names.ts'
import { canShare, noGateway, shareLink } from './share-links.ts'

/** The CID of a pin, or a published name. If an object has both, like a pin, its `cid` counts. */
export type ShareTarget = Identifier | { readonly cid: Identifier } | { readonly name: string }

/** Thrown when the sharing of one pin cannot be changed. Other pins of the same command may still succeed. */
export class SharingRefusedError extends Error {
  override name = 'SharingRefusedError'
}

export interface ShareOptions extends AbortOptions {
  /**
   * Whether to share a folder that has dotfiles, or whose search for them has not finished. If false, the call rejects
   * with the code `hidden_file`. If true, the dotfiles found in a published name stay allowed in its later versions.
   * @default false
   */
  readonly allowHidden?: boolean | undefined
}

interface UnshareOptions extends AbortOptions {
  /** Receives the names of the servers that have not confirmed the unshare. */
  readonly onUnconfirmed?: ((servers: readonly string[]) => void) | undefined
}

/**
 * Sets the metadata key that marks a pin as shared, or removes it if `value` is null. Returns true if the pin changed.
 */
async function mark (
  client: JsonClient,
  cid: string,
  value: string | null,
  { onUnconfirmed, ...options }: UnshareOptions
): Promise<boolean> {
  let isChanged = false
  for await (
    const { outcome, error, unconfirmed } of client.pinSet([cid], { metadata: { [shareKey]: value } }, options)
  ) {
    if (outcome === 'failed') throw new SharingRefusedError(asText(error, 'error'))
    isChanged = outcome === 'changed'
    if (Array.isArray(unconfirmed)) onUnconfirmed?.(unconfirmed.map(String))
  }
  return isChanged
}

/** Marks a pin as shared. The pin must not be a version of a name. */
export async function markPublic (client: JsonClient, cid: string, options: AbortOptions): Promise<void> {
  await mark(client, cid, cid, options)
}

/** Searches a pin for hidden files. The result is incomplete if the server runs 0.7.0 or earlier. */
async function hiddenIn (
  client: JsonClient,
  target: Omit<Shareable, 'name'>,
  options: AbortOptions
): Promise<HiddenPaths> {
  const body = { targets: [target], hidden: true }
  const { hidden } = await clientOf(linksApi, client, options).sharedParents({ body }).catch((error: unknown) => {
    if (hasStatus(error, 400, 404)) return { hidden: undefined }
    throw error
  })
  return hidden?.[0] ?? { paths: [], isComplete: hidden !== undefined }
}

/** Shares a pin that is not a version of a name. */
async function sharePin (client: JsonClient, cid: string, { allowHidden, ...options }: ShareOptions): Promise<void> {
  if (allowHidden !== true && CID.parse(cid).code === dagPb.code) {
    const { metadata } = await client.allocation(cid, options).catch(absent) ?? {}
    if (asObject(metadata ?? {}, 'metadata')[shareKey] !== cid) refuseHidden(await hiddenIn(client, { cid }, options))
  }
  await markPublic(client, cid, options)
}

/** Publishes a shared version with the same content. With `allowHidden`, adds its hidden files to the allowed ones. */
async function shareVersion (
  client: JsonClient,
  { name, cid, content, hidden: allowed }: NameVersion,
  { allowHidden, ...options }: ShareOptions
): Promise<void> {
  const publish = async (hidden?: readonly string[]): Promise<unknown> =>
    await nameCalls(client).publish(
      name,
      { kind: 'path', path: `/ipfs/${content}` },
      { ...options, share: true, replaces: [cid], hidden }
    )
  try {
    await publish()
  } catch (error) {
    if (errorCodeOf(error) !== 'hidden_file') throw error
    const nameOf = (path: string): string => splitPath(path)[1]
    const found = await hiddenIn(client, { cid, path: 'content' }, options)
    const paths = found.paths.filter((path) => !allowed.includes(nameOf(path)))
    if (paths.length === 0) throw error
    if (allowHidden !== true) refuseHidden({ paths, isComplete: true })
    await publish([...allowed, ...paths.map(nameOf)])
  }
}

/**
 * Shares a pin or a name, and returns the CID that became public. An existing version cannot be marked as shared, so
 * the content of a name is published again as a new, shared version.
 */
export async function makePublic (client: JsonClient, pin: Shareable, options: ShareOptions = {}): Promise<string> {
  const name = publishedName(pin)
  const state = name === undefined ? undefined : await nameCalls(client).get(name, { signal: options.signal })
  if (state === undefined) {
    await sharePin(client, pin.cid, options)
    return pin.cid
  }
  const { current, conflicts } = state
  if (current.cid !== pin.cid) {
    throw new SharingRefusedError('only the current version can be public. Use a private link')
  }
  if (conflicts.length > 0) throw new SharingRefusedError('this name has conflicts. Publish the right version first')
  await shareVersion(client, current, options)
  return current.content
}

/** Stops sharing a pin or a name. Returns false if it was not shared. */
export async function makePrivate (client: JsonClient, pin: Shareable, options: UnshareOptions = {}): Promise<boolean> {
  const name = publishedName(pin)
  if (name === undefined) return await mark(client, pin.cid, null, options)
  const versions = await nameCalls(client).unshare(name, options).catch(absent) ?? []
  options.onUnconfirmed?.(versions[0]?.unconfirmed ?? [])
  // If the pin is still marked as shared, remove the mark directly. `unshare` does not remove it if the pin has no
  // valid version record, or if the peer runs a release that does not support names.
  const { metadata } = await client.allocation(pin.cid, options).catch((error: unknown) =>
    // An upload token cannot read pins, and all of its versions are valid.
    hasStatus(error, 403) && name.startsWith(usersPrefix) ? undefined : absent(error)
  ) ?? {}
  const isMarked = shareKey in asObject(metadata ?? {}, 'metadata')
  return (isMarked && await mark(client, pin.cid, null, options)) || versions.length > 0
}

const hasCid = (target: ShareTarget): target is { readonly cid: Identifier } =>
  typeof target === 'object' && 'cid' in target
const hasName = (target: ShareTarget): target is { readonly name: string } =>
  typeof target === 'object' && 'name' in target

async function pinOf (client: JsonClient, target: ShareTarget, options: AbortOptions): Promise<Shareable> {
  const given = hasCid(target) ? target.cid.toString() : target
  if (!hasName(given)) {
    return { cid: given.toString(), name: asText((await client.allocation(given, options))['name'], 'name') }
  }
  const state = await nameCalls(client).get(given.name, options)
  if (state === undefined) throw nameNotFound(given.name)
  return shareableOf(state.current)
}

/** Makes a pin or a name public, and returns its link. Changes nothing if the public would have no way to get it. */
export async function share (client: JsonClient, target: ShareTarget, options: ShareOptions = {}): Promise<string> {
  const abort = { signal: options.signal }
  const info = await clientOf(sharingApi, client, abort).sharing()
  if (!canShare(info)) throw new ApiError(409, noGateway, { errorCode: 'conflict' })
  const pin = await pinOf(client, target, abort)
  return shareLink(info, { name: pin.name, cid: await makePublic(client, pin, options) })
}

export const unshare = async (client: JsonClient, target: ShareTarget, options: AbortOptions = {}): Promise<boolean> =>
  await makePrivate(client, await pinOf(client, target, options), options)
