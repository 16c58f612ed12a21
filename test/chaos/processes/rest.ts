/** The REST API calls that the suite makes. Go and pinswarm peers respond identically. */

/**
 * The outcome of a REST call. `absent` means that there is no such pin. `unknown` means that the response was missing
 * or inconclusive.
 */
export type CallResult = 'done' | 'absent' | 'unknown'

const timeout = 30_000

async function call (base: string, method: string, path: string): Promise<Response | undefined> {
  try {
    return await fetch(new URL(path, base), { method, signal: AbortSignal.timeout(timeout) })
  } catch {
    return undefined
  }
}

const resultOf = async (response: Response | undefined): Promise<CallResult> => {
  if (response === undefined) return 'unknown'
  const text = await response.text().catch(() => undefined)
  if (text === undefined) return 'unknown'
  return response.status === 200 ? 'done' : response.status === 404 ? 'absent' : 'unknown'
}

export const pin = async (base: string, cid: string, name: string): Promise<CallResult> =>
  await resultOf(
    await call(base, 'POST', `/pins/${cid}?name=${encodeURIComponent(name)}&meta-value=${encodeURIComponent(name)}`)
  )
export const unpin = async (base: string, cid: string): Promise<CallResult> =>
  await resultOf(await call(base, 'DELETE', `/pins/${cid}`))

/** Reads the name of a pin. `result` is `absent` if there is no such pin, and `unknown` if the request failed. */
export async function nameOf (
  base: string,
  cid: string
): Promise<{ readonly result: 'done', readonly name: string } | { readonly result: 'absent' | 'unknown' }> {
  const response = await call(base, 'GET', `/allocations/${cid}`)
  if (response?.status === 404) return { result: 'absent' }
  if (response?.status !== 200) return { result: 'unknown' }
  const body = await response.json().catch(() => undefined) as { readonly name?: unknown } | undefined
  return typeof body?.name === 'string' ? { result: 'done', name: body.name } : { result: 'unknown' }
}

export interface Listed {
  readonly cid: string
  readonly name: string
  readonly text: string
}

/** Returns the whole pinset, or undefined if the request fails. */
export async function pinset (base: string): Promise<readonly Listed[] | undefined> {
  const response = await call(base, 'GET', '/allocations?filter=all')
  if (response?.status !== 200) return undefined
  const body = await response.text().catch(() => undefined)
  if (body === undefined) return undefined
  return body.split('\n').filter((line) => line !== '').map(listed).toSorted((one, other) =>
    one.cid < other.cid ? -1 : 1
  )
}

function listed (line: string): Listed {
  const {
    cid,
    name,
    metadata,
    allocations,
    type,
    mode,
    timestamp,
    replication_factor_min: min,
    replication_factor_max: max
  } = JSON.parse(line) as Readonly<Record<string, unknown>>
  if (typeof cid !== 'string' || typeof name !== 'string') throw new Error(`invalid pin: ${line}`)
  return { cid, name, text: JSON.stringify([cid, name, metadata, allocations, type, mode, timestamp, min, max]) }
}

/** Returns the peer ID, or undefined if the peer does not respond. */
export async function idOf (base: string): Promise<string | undefined> {
  const response = await call(base, 'GET', '/id')
  const body = await response?.json().catch(() => undefined) as { readonly id?: unknown } | undefined
  return typeof body?.id === 'string' ? body.id : undefined
}
