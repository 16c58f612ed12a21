/** Signs changes of the member list on a manager. It is not bundled for browser tabs. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { Mutex } from '../../base/async/mutex.ts'
import type { Clock } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import type { ListStorage, MemberList } from './member-list.ts'
import { maxRecords, type MemberRecord, modeId, signRecord, type UnsignedRecord } from './records.ts'

/** The maximum number of peers on the list. Only revocations can add peers beyond it. */
export const maxListed = 4096

export type ListChange = Omit<UnsignedRecord, 'number'>

export interface ListSignerComponents {
  readonly list: MemberList
  readonly storage: ListStorage
  /** Reads the private key, which may be copied to this server at any time. */
  readonly readKey: () => Promise<PrivateKey | undefined>
  /** Stores a new private key, and configures its public key. */
  readonly saveKey: (key: PrivateKey) => Promise<void>
  readonly clock: Clock
}

export const publicKeyOf = (key: PrivateKey): string => peerIdFromPrivateKey(key).toString()

/** Returns one signed record per change. All records get the sequence `number`. */
export const signList = async (
  key: PrivateKey,
  changes: readonly ListChange[],
  number: number
): Promise<readonly MemberRecord[]> =>
  await Promise.all(changes.map(async (change) => await signRecord(key, { ...change, number })))

/** Replaces the stored list of `key` with the result of `signList`. */
export async function writeList (
  storage: ListStorage,
  key: PrivateKey,
  changes: readonly ListChange[],
  number: number
): Promise<void> {
  await storage.write(publicKeyOf(key), JSON.stringify(await signList(key, changes, number)))
}

export class ListSigner {
  readonly list: MemberList
  readonly #components: ListSignerComponents
  readonly #lock = new Mutex()

  constructor (components: ListSignerComponents) {
    this.#components = components
    this.list = components.list
  }

  async isManager (): Promise<boolean> {
    return await this.#key() !== undefined
  }

  /** Returns the private key, or rejects with an error that names the managers. */
  async requireKey (): Promise<PrivateKey> {
    const key = await this.#key()
    if (key !== undefined) return key
    const managers = this.list.managers().map(({ id, name }) => name || id)
    const message = this.list.key === undefined
      ? 'this cluster has no member list. Create one with `pinswarm peers manage`'
      : `this machine is not a manager. Make the change on ${
        managers.join(' or ') || 'a manager'
      }, or copy manager.key `
        + 'from there. If no manager is left, make this machine the manager with `pinswarm peers manage`'
    throw new CodedError(message, { errorCode: 'not_manager' })
  }

  /**
   * Adds a peer to the list after it has used an invitation, and resolves once the record is stored. The record gets
   * the lowest sequence number, 0, so it never overrides a role that was set by a command, unless the peer is a forgotten
   * tab. In open mode, any server can invite, but only a manager adds the peer to the list.
   */
  async listInvited (id: string, name: string, role: 'member' | 'reader'): Promise<void> {
    if (this.list.mode === 'open' && !await this.isManager()) return
    const changes = [{ id, name, value: role }]
    await (this.list.isForgotten(id) ? this.set(changes) : this.#sign(changes, () => 0))
  }

  /** Signs and applies several changes at once. Each one overrides any record that this peer has for the same ID. */
  async set (changes: readonly ListChange[]): Promise<void> {
    const now = Math.floor(this.#components.clock.now())
    await this.#sign(changes, (id) => Math.max(now, (this.list.get(id)?.number ?? 0) + 1))
  }

  /** Signs the list with a new key. This peer becomes its only manager, and former managers become members. */
  async replaceKey (self: Pick<ListChange, 'id' | 'name'>): Promise<void> {
    const { list, storage, saveKey, clock } = this.#components
    await this.#lock.run(async () => {
      const key = await generateKeyPair('Ed25519')
      const others = list.peers().filter(({ id }) => id !== self.id)
      const changes: readonly ListChange[] = [
        ...others.map(({ id, name, value }) => ({ id, name, value: value === 'manager' ? 'member' : value })),
        { ...self, value: 'manager' },
        { id: modeId, name: '', value: list.mode }
      ]
      // Number the records from the current time instead of continuing the old numbers, because someone who stole the
      // old key may have used the highest possible number.
      await writeList(storage, key, changes, Math.floor(clock.now()))
      await saveKey(key)
      await list.load(publicKeyOf(key))
    })
  }

  async #key (): Promise<PrivateKey | undefined> {
    const key = this.list.key === undefined ? undefined : await this.#components.readKey()
    return key !== undefined && publicKeyOf(key) === this.list.key ? key : undefined
  }

  async #sign (changes: readonly ListChange[], numberOf: (id: string) => number): Promise<void> {
    await this.#lock.run(async () => {
      const key = await this.requireKey()
      // Limit the size of the list when signing records, and not when merging received ones. Otherwise the order in
      // which records arrive would decide which of them a peer keeps.
      const added = changes.filter(({ id }) => id !== modeId && this.list.get(id) === undefined)
      const limit = added.every(({ value }) => value === 'revoked') ? maxRecords / 2 : maxListed
      if (added.length > 0 && this.list.peers().length + added.length > limit) {
        const message =
          `the member list is limited to ${limit} machines. In restricted mode, readers need not be listed`
        throw new CodedError(message, { errorCode: 'conflict' })
      }
      const records = changes.map((change) => ({ ...change, number: numberOf(change.id) }))
      if (!records.every(({ number }) => Number.isSafeInteger(number))) {
        const message = 'a record has the highest possible number. Replace the key with `pinswarm peers manage`'
        throw new CodedError(message, { errorCode: 'conflict' })
      }
      await this.list.merge(await Promise.all(records.map(async (record) => await signRecord(key, record))))
    })
  }
}
