/** The steps that `share` and `unshare` have in common. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { absent } from '../../../../../src/api/client/many.ts'
import { nameCalls } from '../../../../../src/api/client/names.ts'
import { SharingRefusedError } from '../../../../../src/api/client/sharing/public-sharing.ts'
import type { LinkInfo } from '../../../../../src/api/definitions/links.ts'
import { linksApi } from '../../../../../src/api/definitions/links.ts'
import type { SharingInfo } from '../../../../../src/api/definitions/sharing.ts'
import { sharingApi } from '../../../../../src/api/definitions/sharing.ts'
import { hasStatus } from '../../../../../src/api/errors.ts'
import { toArray } from '../../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../../src/base/component.ts'
import { plural } from '../../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { segmentsOf } from '../../../../../src/content/sites/redirects.ts'
import { sitePrefix, versionPrefix } from '../../../../../src/content/versions/syntax.ts'
import { type Shareable, shareableOf } from '../../../../../src/features/sharing/titles.ts'
import { pinOf } from '../../../../client/named-pins.ts'
import { wrap } from '../../../cli/wrap.ts'
import type { CtlContext } from '../../command.ts'
import { UsageError } from '../../command.ts'
import { parseCid } from '../../ids.ts'
import { isName, resolveTargets } from '../../lookup/resolve.ts'

export async function infoOf ({ client, signal }: CtlContext): Promise<SharingInfo> {
  try {
    return await clientOf(sharingApi, client, { signal }).sharing()
  } catch (cause) {
    if (!(cause instanceof Error && 'code' in cause && cause.code === 404)) throw cause
    throw new UsageError(
      'this machine cannot share files, because it runs Go IPFS Cluster or an older pinswarm. Use --host to contact another machine',
      { cause }
    )
  }
}

export function requireLinks ({ private_links }: SharingInfo): void {
  if (private_links === true) return
  throw new UsageError('this machine runs an older pinswarm, which has only public links to whole files. Upgrade it')
}

export const linksOf = async ({ client, signal }: CtlContext, info: SharingInfo): Promise<readonly LinkInfo[]> =>
  info.private_links === true ? await toArray(clientOf(linksApi, client, { signal }).links()) : []

/**
 * Resolves the public URL of a published name or of a site to the current version of that name or site. Returns
 * undefined if `text` is not such a URL.
 */
async function linkedName ({ client, signal }: CtlContext, text: string): Promise<Shareable | undefined> {
  const url = /^https?:\/\//.test(text) && isName(text) ? URL.parse(text) : null
  if (url === null) return undefined
  const [first, name, ...path] = url.pathname === '/'
    ? ['name', sitePrefix + url.hostname]
    : segmentsOf(url.pathname) ?? []
  if (first !== 'name' || name === undefined) return undefined
  const state = await nameCalls(client).get(name, { signal }).catch(absent)
  return state && shareableOf(state.current, path)
}

/** Resolves `NAME[/path]`, `CID[/path]` and public links to pins and the paths in them. */
export async function targetsOf (context: CtlContext, args: readonly string[]): Promise<readonly Shareable[]> {
  const linked = await Promise.all(args.map(async (text) => await linkedName(context, text)))
  const others: Shareable[] = []
  for (const { path, pin } of await resolveTargets(context, args.filter((_, at) => linked[at] === undefined))) {
    const [, , root = '', ...segments] = path.split('/')
    const { cid, name } = pin?.version?.cid === root
      ? { cid: root, name: versionPrefix + pin.version.name }
      : await pinOf(context, parseCid(root))
    others.push({ cid, name, path: segments.join('/') })
  }
  return linked.flatMap((target) => target ?? others.shift() ?? [])
}

/** Runs `work`. If the peer refuses a request, prints the reason after `subject`, and returns false. */
export async function attempt ({ err }: CtlContext, subject: string, work: () => Promise<void>): Promise<boolean> {
  try {
    await work()
    return true
  } catch (error) {
    const isRefusal = error instanceof SharingRefusedError
      || hasStatus(error, 400, 404, 409)
    if (!isRefusal) throw error
    err(`${printable(`${subject}: ${errorText(error)}`)}\n`)
    return false
  }
}

export function printNotes ({ err }: CtlContext, notes: readonly string[]): void {
  const columns = process.stderr.isTTY ? process.stderr.columns || 80 : Infinity
  for (const note of new Set(notes)) err(wrap(`${printable(note)}\n`, columns))
}

export const failures = (count: number, noun: string): readonly string[] =>
  count === 0 ? [] : [`${plural(count, noun)} failed`]
