/**
 * Persists this auditor's challenges and verdicts. The Day record (an auditor's summary of an epoch) is built from the
 * journal, so a restart loses nothing. Keys:
 *
 * - `<ledger><epoch>/a/<peer>/<slot>`: an audit
 * - `<ledger><epoch>/s/<slot>`: a slot in which the auditor was active
 * - `<ledger><epoch>/f/<kind>/<cid>`: a finding
 */
import * as dagCbor from '@ipld/dag-cbor'
import { prefixRange, type Store } from '../../../base/store/store.ts'
import { sum } from '../amounts.ts'
import { removeRange, sortable } from '../context.ts'
import { type Body, type Finding, maxFindings } from '../ledger/records.ts'
import type { AuditJson } from '../views.ts'

const maxNewPins = 10

/** Summarizes the bytes that a peer held during these audits. */
function heldIn (audits: readonly AuditJson[]): [bytes: number, isShared: boolean, isDuplicate: boolean] {
  const total = sum(audits.map(({ bytes, heldBytes = bytes }) => BigInt(heldBytes)))
  return [
    Number(total / BigInt(audits.length || 1)),
    audits.some(({ bytes, heldBytes = bytes, duplicateBytes = 0 }) => heldBytes > bytes + duplicateBytes),
    audits.some(({ duplicateBytes = 0 }) => duplicateBytes > 0)
  ]
}

export class Journal {
  readonly #store: Store
  readonly #prefix: string

  constructor (store: Store, payer: string) {
    this.#store = store
    this.#prefix = `/rewards/journal/${payer.slice(-12)}/`
  }

  async has (epoch: number, slot: number, peer: string): Promise<boolean> {
    return await this.#store.has(this.#key(epoch, `a/${peer}/${slot}`))
  }

  async note (epoch: number, slot: number, peer: string, audit: AuditJson): Promise<void> {
    await this.#put(epoch, `a/${peer}/${slot}`, audit)
  }

  /** Takes bytes away from the passed audits of a peer. */
  async deduct (epoch: number, peer: string, total: number): Promise<void> {
    let left = total
    for (const [slot, audit] of await this.#all<AuditJson>(epoch, `a/${peer}/`)) {
      const taken = audit.verdict === 'pass' ? Math.min(left, audit.bytes) : 0
      if (taken === 0) continue
      left -= taken
      const held = audit.heldBytes === undefined ? {} : { heldBytes: audit.heldBytes - taken }
      await this.note(epoch, Number(slot), peer, { ...audit, ...held, bytes: audit.bytes - taken })
    }
  }

  async worked (epoch: number, slot: number): Promise<void> {
    await this.#put(epoch, `s/${slot}`, null, true)
  }

  async found (epoch: number, finding: Finding): Promise<void> {
    await this.#put(epoch, `f/${finding.kind}/${finding.cid}`, finding)
  }

  async auditsOf (epoch: number, peer: string): Promise<AuditJson[]> {
    return [...(await this.#all<AuditJson>(epoch, `a/${peer}/`)).values()]
  }

  /**
   * Builds this auditor's summary of an epoch (a Day record) from the recorded audits. A challenge that a restart left
   * without a verdict counts as late rather than missed. `hasHeld` adds the bytes held, which needs version 2 of the rules.
   */
  async dayOf (epoch: number, hasHeld: boolean): Promise<Body<'day'>> {
    const slots = await this.#all(epoch, 's/')
    const rows: Record<string, [bigint, number, number, number, number]> = {}
    const answered = new Map<string, AuditJson[]>()
    for (const [name, audit] of await this.#all<AuditJson>(epoch, 'a/')) {
      const { verdict, bytes } = audit
      const [peer = '', slot = ''] = name.split('/')
      if (!slots.has(slot)) continue
      if (hasHeld && (verdict === 'pass' || verdict === 'empty')) {
        if (answered.get(peer)?.push(audit) === undefined) answered.set(peer, [audit])
        // A peer whose content is all credited to another peer needs a row, although it was never challenged.
        if (audit.heldBytes !== undefined) rows[peer] ??= [0n, 0, 0, 0, 0]
      }
      if (verdict === 'empty') continue
      const [byteSlots, asked, missed, late, absent] = rows[peer] ?? [0n, 0, 0, 0, 0]
      rows[peer] = [
        byteSlots + BigInt(verdict === 'pass' ? bytes : 0),
        asked + Number(verdict !== 'absent'),
        missed + Number(verdict === 'missed'),
        late + Number(verdict === 'late' || verdict === 'open'),
        absent + Number(verdict === 'absent')
      ]
    }
    const all = [...(await this.#all<Finding>(epoch, 'f/')).values()].sort((one, other) => other.bytes - one.bytes)
    const { news = [], faults = [] } = Object.groupBy(all, ({ kind }) => kind === 'large new pin' ? 'news' : 'faults')
    return {
      epoch,
      slots: slots.size,
      rows,
      findings: [...faults.slice(0, maxFindings - maxNewPins), ...news.slice(0, maxNewPins)],
      ...hasHeld ? { held: Object.keys(rows).sort().map((peer) => heldIn(answered.get(peer) ?? [])) } : {}
    }
  }

  async forgetBefore (epoch: number): Promise<void> {
    await removeRange(this.#store, { gte: this.#prefix, lt: this.#key(Math.max(0, epoch), '') })
  }

  #key (epoch: number, name: string): string {
    return `${this.#prefix}${sortable(epoch)}/${name}`
  }

  async #put (epoch: number, name: string, value: unknown, sync = false): Promise<void> {
    await this.#store.batch([{ type: 'put', key: this.#key(epoch, name), value: dagCbor.encode(value) }], { sync })
  }

  async #all<T> (epoch: number, beginning: string): Promise<ReadonlyMap<string, T>> {
    const prefix = this.#key(epoch, beginning)
    const all = new Map<string, T>()
    for await (const entries of this.#store.entries(prefixRange(prefix))) {
      for (const [key, value] of entries) all.set(key.slice(prefix.length), dagCbor.decode(value))
    }
    return all
  }
}
