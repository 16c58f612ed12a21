/** Typed calls for the rewards routes. Separate from the client so that apps without rewards do not bundle them. */
import type { AbortOptions } from '../../component.ts'
import type {
  AuditJson,
  EpochJson,
  FileJson,
  OverviewJson,
  PeerRewardsJson,
  RecordsJson,
  RemovedJson,
  SummaryJson
} from '../../rewards/views.ts'
import type { JsonClient } from './json-client.ts'

type Admitted = { readonly peer: string, readonly operator: string, readonly fromEpoch: number }

const ofEpoch = (epoch: string | number): string => `/epochs/${encodeURIComponent(epoch)}`
const ofPeer = (peer: string): string => `/peers/${encodeURIComponent(peer)}`
const query = (name: string, value: string): string => value === '' ? '' : `?${name}=${encodeURIComponent(value)}`

export function rewardsCalls (client: JsonClient, options: AbortOptions = {}) {
  const get = async (path: string): Promise<unknown> => await client.rewards('GET', path, options)
  const post = async (path: string): Promise<unknown> => await client.rewards('POST', path, options)
  return {
    overview: async () => await get('') as OverviewJson,
    summary: async () => await get('/summary') as SummaryJson,
    peer: async (peer: string, epoch = '') => await get(ofPeer(peer) + query('epoch', epoch)) as PeerRewardsJson,
    admit: async (peer: string, payTo = '') => await post(`${ofPeer(peer)}/admit${query('pay-to', payTo)}`) as Admitted,
    resume: async () => await post('/resume') as { readonly wasWaiting: boolean },
    reject: async (peer: string, reason = '') =>
      await post(`${ofPeer(peer)}/reject${query('reason', reason)}`) as Omit<Admitted, 'fromEpoch'>,
    remove: async (peer: string, reason = '') =>
      await post(`${ofPeer(peer)}/remove${query('reason', reason)}`) as RemovedJson,
    leave: async () => await post('/leave') as { readonly peer: string, readonly left: boolean },
    vouch: async (peer: string) => await post(`${ofPeer(peer)}/vouch`) as Omit<Admitted, 'fromEpoch'>,
    audit: async (peer: string) => await post(`${ofPeer(peer)}/audit`) as AuditJson,
    epoch: async (epoch: string | number) => await get(ofEpoch(epoch)) as EpochJson,
    records: async (epoch: string | number) => await get(`${ofEpoch(epoch)}/records`) as RecordsJson,
    file: async (epoch: string | number, format = '') =>
      await get(`${ofEpoch(epoch)}/file${query('format', format)}`) as FileJson
  }
}
