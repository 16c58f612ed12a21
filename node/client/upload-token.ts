/**
 * Lets commands work with an upload token. Such a token can read its own published names, but cannot read the pinset or
 * read content by CID.
 */
import { accountClient } from '../../src/api/client/account.ts'
import { escapedPath, type JsonClient } from '../../src/api/client/json-client.ts'
import { nameCalls } from '../../src/api/client/names.ts'
import { hasStatus } from '../../src/api/errors.ts'
import { statusLineType } from '../../src/api/http/stream.ts'
import { usersPrefix } from '../../src/content/versions/syntax.ts'
import type { ClientContext } from './context.ts'
import { type NamedPin, type NameFilter, type PinSource, publishedPin, storedPath } from './named-pins.ts'

export const isForbidden = (error: unknown): boolean => hasStatus(error, 403)

const lacksRead = new WeakMap<JsonClient, Promise<boolean>>()

/** Returns true if the client uses an upload token. `name` must be a published name that the client could read. */
export async function usesUploadToken (
  { client, signal, backup }: Pick<ClientContext, 'client' | 'signal' | 'backup'>,
  name: string
): Promise<boolean> {
  if (backup !== undefined || !name.startsWith(usersPrefix)) return false
  return await lacksRead.getOrInsertComputed(client, () => client.version({ signal }).then(() => false, isForbidden))
}

/**
 * Returns true for an upload token of a server up to 0.6.0. Such a token can publish only whole files and folders, and
 * can neither read blocks nor wait for copies.
 */
export const isUploadOnly = async (context: ClientContext, name: string): Promise<boolean> =>
  await usesUploadToken(context, name)
  && await accountClient(context.client).get(context).then(() => false, (error: unknown) => {
    if (hasStatus(error, 403, 404)) return true
    throw error
  })

/** Lists the published names that the token can read, and that match `filter` and `isWanted`. */
export async function* ownNames (
  { client, signal }: PinSource,
  filter: NameFilter = { namePrefix: '' },
  isWanted: (name: string) => boolean = () => true
): AsyncGenerator<NamedPin> {
  const [names, prefix] = [nameCalls(client), 'name' in filter ? filter.name : filter.namePrefix]
  for await (const { name } of names.list({ prefix: prefix || undefined, signal })) {
    const isMatch = ('namePrefix' in filter || name === prefix) && isWanted(name)
    const published = isMatch ? await names.get(name, { signal }) : undefined
    if (published !== undefined) yield publishedPin(published)
  }
}

/**
 * Returns a reader for the content of a version, which requests it by name instead of by CID. Each path passed to the
 * reader must start with `storedPath(pin)`.
 */
export const nameReader = (client: JsonClient, pin: NamedPin): Pick<JsonClient, 'content'> => ({
  content: async (path, options) => {
    const { signal, timeout } = { ...options }
    const inside = escapedPath(path.toString().slice(storedPath(pin).length))
    const query = new URLSearchParams({ version: pin.cid })
    if (timeout !== undefined) query.set('timeout', `${Math.ceil(timeout)}ms`)
    const call = { signal, query, headers: { Accept: statusLineType } }
    return await client.requestBytes('GET', `/names/${encodeURIComponent(pin.name)}/content${inside}`, call)
  }
})
