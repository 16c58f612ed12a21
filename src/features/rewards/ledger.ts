/**
 * The rewards ledger: a second CRDT map alongside the pinset, written by the payer and the auditors. Go peers never
 * see it.
 */
import type { PeerId, PrivateKey } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { Startable } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import { prefixRange } from '../../base/store/store.ts'
import type { LocalBlocks } from '../../model/blocks/block-exchange.ts'
import { CrdtMap, type CrdtMapComponents } from '../../pinset/crdt-map/crdt-map.ts'
import {
  HeadRelay,
  headsProtocol,
  type HeadsResponse,
  type RelayStreams
} from '../../pinset/crdt-map/relay/head-relay.ts'
import { topicOf } from '../../pinset/crdt/topic.ts'
import { readRecord as readStored } from '../../pinset/records/record.ts'
import type { View } from '../../pinset/records/view.ts'
import type { Body, Community, LedgerRecord, RecordType } from './ledger/records.ts'
import { keyOf, maxAdmitted, readRecord, signRecord, verifyRecord } from './ledger/records.ts'
import { Roster } from './ledger/roster.ts'
import { checkSuccessor, epochAt, type Policy } from './policy.ts'
import { checkRules, latestRules } from './rules.ts'
import { judgeEpoch, type Outcome } from './settle/outcome.ts'

/** The ledger's view derives no data and builds no index, because ledger records are only read by key. */
const view: View<object> = {
  version: 1,
  read: () => ({}),
  part: () => ({ tag: 0, bytes: new Uint8Array(0) }),
  entries: () => []
}
/**
 * Maximum number of versions of a record that are read for one signer and subject. Two versions are enough to prove
 * that the signer signed conflicting records.
 */
const maxVersions = 2

export async function refusalOf (community: Community, key: string, value?: Uint8Array): Promise<string | undefined> {
  if (value === undefined) return 'ledger records cannot be deleted'
  try {
    return keyOf(await verifyRecord(value, community)) === key ? undefined : 'the key does not match the record'
  } catch (error) {
    return errorText(error)
  }
}

export interface LedgerComponents extends Omit<CrdtMapComponents, 'isTrusted' | 'relay'> {
  readonly streams: CrdtMapComponents['streams'] & RelayStreams
  /** Throws if this peer must not sign anything now. */
  readonly checkSigning: () => void
  readonly community: Community
  readonly key: PrivateKey
}

export class Ledger implements Startable {
  readonly blocks: LocalBlocks
  readonly #components: LedgerComponents
  readonly #map: CrdtMap<object>
  #relay!: HeadRelay
  readonly #outcomes = new LruMap<string, Promise<Outcome | undefined>>(40)
  /** Decoded records by their key, which ends with their CID. */
  readonly #decoded = new LruMap<string, LedgerRecord>(4 * maxAdmitted)
  #roster = new Roster([], [])
  #reading: Promise<Roster> | undefined

  constructor (components: LedgerComponents) {
    const { community } = components
    const rateLimited = limitedLog(components.logger, components.clock.now)
    this.#components = components
    this.#map = new CrdtMap(
      {
        ...components,
        isTrusted: (peer) => this.writers.includes(peer.toString()),
        relay: (host) => this.#relay = new HeadRelay(host, components.streams, { protocol: `${headsProtocol}/ledger` })
      },
      {
        topic: topicOf(`${community.clusterName}-ledger`),
        // Each payer has a separate ledger, because the validation rules depend on the payer.
        namespace: `/c-ledger-${community.payer.slice(-12)}`,
        syncProtocol: '/pinswarm/sync/1.0.0/ledger',
        sync: true,
        view,
        rules: {
          // After an upgrade, this recovers the records that the earlier release stored but rejected.
          version: latestRules,
          refusal: async (key, value) => {
            const refusal = await refusalOf(community, key, value)
            if (refusal !== undefined) {
              rateLimited.warn(`rejected the ledger record ${JSON.stringify(key.slice(0, 200))}:`, refusal)
            }
            return refusal
          }
        },
        onChange: (key) => {
          const [, type, subject = ''] = key.split('/')
          this.#outcomes.delete(subject)
          if (type !== 'policy' && type !== 'admission' && type !== 'removal') return
          this.#reading = undefined
          this.#outcomes.clear()
        }
      }
    )
    this.blocks = this.#map.blocks
  }

  /**
   * The newest reward policy that was found by the last call to `roster`. It may not take effect until the next epoch.
   */
  get policy (): Policy | undefined {
    return this.#roster.policies[0]?.body
  }

  /**
   * The peers that may write to the ledger: the payer, and the auditors of the previous, current and future epochs. The
   * previous epoch's auditors are included because they still have to finalize that epoch.
   */
  get writers (): readonly string[] {
    const { community: { payer }, clock } = this.#components
    const epoch = this.policy === undefined ? 0 : epochAt(this.policy, clock.now())
    const auditors = [epoch - 1, epoch, Infinity].flatMap((each) => this.#roster.policyOf(each)?.body.auditors ?? [])
    return [...new Set([payer, ...auditors])]
  }

  /** True if blocks of the ledger are known to be missing. */
  get isIncomplete (): boolean {
    return this.#map.stats().missing > 0
  }

  /** Returns true if all of these blocks are merged. */
  async has (heads: readonly CID[]): Promise<boolean> {
    for (const cid of heads) if (await this.blocks.get(cid) === undefined) return false
    return true
  }

  /** Requests a peer's heads, and starts to fetch those that the payer or an auditor has announced. */
  async requestHeads (peer: PeerId): Promise<HeadsResponse> {
    return await this.#relay.request(peer)
  }

  async start (): Promise<void> {
    await this.#map.start()
    await this.roster()
  }

  async stop (): Promise<void> {
    await this.#map.stop()
  }

  /** Signs a record. Throws RewardsError if it needs a rules version that the payer has not opted in to. */
  async sign<T extends RecordType> (type: T, body: Body<T>): Promise<LedgerRecord<T>> {
    this.#components.checkSigning()
    const newest = (await this.roster()).policies[0]?.body
    const next = type === 'policy' ? body as Policy : undefined
    if (next !== undefined) checkSuccessor(newest, next)
    checkRules(next ?? newest, type, body)
    return await signRecord(this.#components.key, this.#components.community.clusterName, type, body)
  }

  async put (record: LedgerRecord): Promise<void> {
    await this.#map.write({ key: keyOf(record), value: record.bytes })
  }

  /** Returns the records of this type in key order. Conflicting records from one signer are therefore sorted by CID. */
  async list<T extends RecordType> (type: T, subject?: string | number): Promise<ReadonlyArray<LedgerRecord<T>>> {
    const { store, layout, onDamage } = this.#map.records
    const records: LedgerRecord[] = []
    let [group, versions] = ['', 0]
    for await (
      const chunk of store.entries(prefixRange(layout.record(`/${type}/${subject === undefined ? '' : `${subject}/`}`)))
    ) {
      for (const [name, bytes] of chunk) {
        const key = layout.keyOf(name)
        const next = key.slice(0, key.lastIndexOf('/'))
        versions = next === group ? versions + 1 : 1
        group = next
        const stored = readStored(bytes)
        if (stored === undefined) onDamage()
        else if (versions <= maxVersions) records.push(this.#decode(type, name, stored.winner.value))
      }
    }
    return records as unknown as ReadonlyArray<LedgerRecord<T>>
  }

  /** Decodes a record. Those that exist for every member are cached, because each admission makes all be read again. */
  #decode (type: RecordType, key: string, bytes: Uint8Array): LedgerRecord {
    if (type !== 'admission' && type !== 'claim') return readRecord(bytes)
    const record = this.#decoded.get(key) ?? readRecord(new Uint8Array(bytes))
    this.#decoded.set(key, record)
    return record
  }

  /** Returns the subjects for which there is a record of this type, without reading the records. */
  async subjects (type: 'day' | 'close' | 'grant'): Promise<ReadonlySet<string>> {
    const { store, layout } = this.#map.records
    const subjects = new Set<string>()
    for await (const names of store.keys(prefixRange(layout.record(`/${type}/`)))) {
      for (const name of names) subjects.add(layout.keyOf(name).split('/')[2] ?? '')
    }
    return subjects
  }

  async roster (): Promise<Roster> {
    const reading = this.#reading ??= Promise.all([this.list('policy'), this.list('admission'), this.list('removal')])
      .then((lists) => new Roster(...lists))
    try {
      const roster = await reading
      if (roster !== this.#roster) {
        this.#roster = roster
        this.#map.fetchIgnored()
      }
      return roster
    } catch (error) {
      this.#reading = undefined
      throw error
    }
  }

  /** Returns all records needed to recompute an epoch. */
  async recordsOf (epoch: number): Promise<readonly LedgerRecord[]> {
    const closes = await this.list('close', epoch)
    if (closes.length === 0) return []
    const { policies, admissions } = await this.roster()
    const named = new Set(closes.flatMap(({ body }) => [body.policy, ...body.claims].map(String)))
    const inputs = [...policies, ...admissions].filter(({ cid }) => named.has(cid.toString()))
    return [...closes, ...inputs, ...await this.list('day', epoch), ...await this.list('check', epoch)]
  }

  /** Returns the outcome of an epoch, or undefined until the payer has closed it. */
  async outcomeOf (epoch: number): Promise<Outcome | undefined> {
    const outcome = this.#outcomes.get(String(epoch))
      ?? this.recordsOf(epoch).then((records) => judgeEpoch(this.#components.community, epoch, records))
    this.#outcomes.set(String(epoch), outcome)
    outcome.catch(() => this.#outcomes.delete(String(epoch)))
    return await outcome
  }
}
