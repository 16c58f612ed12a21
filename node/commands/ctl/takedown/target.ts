/** Resolves what a takedown notice can name: a CID, a path in a name, or any URL of a gateway. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { linksApi } from '../../../../src/api/definitions/links.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { readContentName } from '../../../../src/base/encoding/content-name.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { parsePath, resolvePath } from '../../../../src/content/ipfs/dag/resolve.ts'
import { segmentsOf } from '../../../../src/content/sites/redirects.ts'
import { sitePrefix } from '../../../../src/content/versions/syntax.ts'
import { idOfToken, tokenIn } from '../../../../src/features/sharing/private-links/token.ts'
import { versionPin } from '../../../client/named-pins.ts'
import { findName } from '../../../client/send-version.ts'
import { blocksBelow } from '../../../client/stored-blocks.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { asStored, isName, matchNames, publishedPrefix, resolveTargets, targetOf } from '../lookup/resolve.ts'

/** Returns the CID at the end of a path, or undefined if the path does not exist. */
async function cidAt (context: CtlContext, path: string): Promise<string | undefined> {
  const { root } = parsePath(path)
  return await resolvePath(path, blocksBelow(context, root), context).then(String, (error: unknown) => {
    if (errorCodeOf(error) !== 'path_not_found') throw error
    return undefined
  })
}

/** Returns the path of what the gateway serves for a URL. */
async function pathOfUrl (context: CtlContext, text: string, { hostname, pathname }: URL): Promise<string> {
  const [{ client, signal }, token] = [context, tokenIn(text)]
  const segments = segmentsOf(pathname) ?? []
  const [first, second = '', ...below] = segments
  const inName = async (name: string, path: readonly string[]): Promise<string | undefined> => {
    const state = await findName(context, name)
    return state && ['/ipfs', state.current.cid, 'content', ...path].join('/')
  }
  if (token !== undefined) {
    const [id, links] = [await idOfToken(token), await toArray(clientOf(linksApi, client, { signal }).links())]
    const link = links.find((each) => id.startsWith(each.id))
    if (link === undefined) throw new UsageError('this private link does not exist, or was revoked')
    return ['/ipfs', link.cid, link.path, ...below].filter((part) => part !== '').join('/')
  }
  const named = await inName(sitePrefix + hostname, segments) ?? (first === 'name' && await inName(second, below))
  if (named) return named
  const given = isName(text) ? undefined : readContentName(text)
  if (given?.namespace === 'ipfs') return ['/ipfs', given.root, ...given.segments].join('/')
  const { ipns = [] } = await clientOf(sharingApi, client, { signal }).sharing()
  const name = ipns.find(({ address }) => address === given?.root)?.name
  const path = name === undefined ? undefined : await inName(name, given?.segments ?? [])
  if (path !== undefined) return path
  throw new UsageError(
    'this URL leads to no name of this cluster. Give the last CID of its X-Ipfs-Roots header instead'
  )
}

/** Returns the paths that an argument can mean, the best one first. */
async function* pathsOf (context: CtlContext, text: string): AsyncGenerator<string> {
  const url = /^https?:/i.test(text) ? URL.parse(text) : null
  if (url !== null) {
    const path = await pathOfUrl(context, text, url)
    // A visitor sees the page of a folder, and not the folder. A bare CID need not be stored.
    const isBareCid = parsePath(path).segments.length === 0 && !url.pathname.endsWith('/')
    return yield* isBareCid ? [path] : [`${path}/index.html`, path, `${path}.html`]
  }
  const match = isName(text) ? (await matchNames(context, [text])).get(text) : undefined
  const state = match?.pins.length === 1 && match.segments.length > 0 ? match.pins[0]?.published : undefined
  if (match === undefined || state === undefined) {
    return yield* (await resolveTargets(context, [text])).map(({ path }) => path)
  }
  // The file may already have been removed from the current version.
  for (const version of state.versions) {
    const target = targetOf(context, publishedPrefix + state.name, { ...match, pins: [versionPin(version, state)] })
    yield (await asStored(context, target)).path
  }
}

export async function resolveContent (context: CtlContext, text: string): Promise<string> {
  for await (const path of pathsOf(context, text)) {
    const cid = await cidAt(context, path)
    if (cid !== undefined) return cid
  }
  throw new UsageError(`${JSON.stringify(text)} was not found in any stored version`)
}
