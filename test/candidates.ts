/**
 * Waits until a peer can choose certain servers as holders. An allocation waits by itself for the metrics that its
 * minimum needs, so this is only for tests that need a particular server, or all of them, to be a candidate.
 */
import { sleep } from './contract/waiting.ts'

type Metrics = ReadonlyArray<{ readonly peer: { toString: () => string } }>

/** A daemon with the URL of its REST API, a client, or a peer in this process. */
type Observer = { readonly base: string } | { readonly metrics: (name: string) => Metrics | Promise<Metrics> }

const timeout = 120_000

async function metricsOf (observer: Observer, name: string): Promise<Metrics> {
  if ('metrics' in observer) return await observer.metrics(name)
  const response = await fetch(`${observer.base}/monitor/metrics/${name}`)
  if (!response.ok) throw new Error(`the request for the metric ${name} failed: ${await response.text()}`)
  return await response.json() as Metrics
}

/** Returns the IDs of the online peers for which `observer` has all metrics of the default allocator. */
export async function candidatesAt (observer: Observer): Promise<readonly string[]> {
  const lists = await Promise.all(
    ['ping', 'freespace', 'tag:group'].map(async (name) =>
      (await metricsOf(observer, name)).map(({ peer }) => peer.toString())
    )
  )
  return lists.reduce((common, ids) => common.filter((id) => ids.includes(id)))
}

/** Waits until `observer` has exactly this number of candidates, or at least those with these IDs. */
export async function untilCandidates (observer: Observer, expected: number | readonly string[]): Promise<void> {
  for (const start = performance.now();; await sleep(200)) {
    const found = await candidatesAt(observer)
    if (typeof expected === 'number' ? found.length === expected : expected.every((id) => found.includes(id))) return
    if (performance.now() - start > timeout) throw new Error(`expected the candidates ${expected}, but found: ${found}`)
  }
}
