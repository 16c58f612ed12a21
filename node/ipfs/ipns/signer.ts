/** Signs and publishes the IPNS records of the names whose keys this server has. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { createIPNSRecordWithExpiration, marshalIPNSRecord } from 'ipns'
import { equals } from 'multiformats/bytes'
import type { IpnsAddress } from '../../../src/api/definitions/ipns.ts'
import { ApiError } from '../../../src/api/errors.ts'
import type { ResolvedName } from '../../../src/api/gateway/ipns.ts'
import { notFound } from '../../../src/api/gateway/mount.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { Wakeable } from '../../../src/base/async/wakeable-sleep.ts'
import type { AbortOptions, Clock, Logger, Startable } from '../../../src/base/component.ts'
import { errorText, timeSince } from '../../../src/base/component.ts'
import { nameNotFound } from '../../../src/content/versions/names.ts'
import { readName } from '../../../src/content/versions/reader.ts'
import { continueLineage } from '../../../src/features/sharing/name-lineage.ts'
import type { PublicContent } from '../../../src/features/sharing/public-content.ts'
import { maxIpnsAddresses } from '../../../src/network/monitor/ping-value.ts'
import type { PinsetReader } from '../../../src/pinset/reader/pinset.ts'
import { lookUpRecords, newestSigned, putRecord, type RecordDht, type SignedRecord } from './ipns.ts'
import type { KeyRing } from './key-ring.ts'
import { addressOfKey } from './private-key.ts'

export interface SignerComponents {
  readonly ring: KeyRing
  readonly dht: RecordDht
  readonly pinset: Pick<PinsetReader, 'listed'>
  readonly content: Pick<PublicContent, 'named' | 'onNameChange'>
  /** Returns true if the pinset lacks no change that is known to exist. */
  readonly isCurrent: () => boolean
  readonly clock: Clock
  readonly log: Logger
}

/** Durations in ms. */
const day = 24 * 3_600_000
const ttl = 60_000
const validity = 180 * day
/** A record is signed again once it is valid for less than this. */
const renewBelow = 150 * day
/** DHT servers drop a record after 48 hours, so two further attempts fit before that. */
const putInterval = day / 2
const checkInterval = 60_000
const catchUpInterval = 1000
const maxRetryDelay = 1_800_000
/** kubo reads the sequence number as a signed 64-bit integer. */
const maxSequence = 2n ** 63n - 1n

/**
 * What an address should point to.
 * - `private`: nothing, because the name is not shared.
 * - `detached`: nothing, because the name does not exist, or an admin has detached the key.
 * - `replaced`: nothing, because the shared name is not known to be the one that got the key.
 */
type Target = { readonly path: string } | 'private' | 'detached' | 'replaced'

/** The last attempt to publish a path. */
interface Attempt {
  readonly path: string
  readonly at: number
  /** The time until the next attempt, in ms. */
  readonly delay: number
  readonly failure?: string | undefined
}

export class IpnsSigner implements Startable {
  readonly #components: SignerComponents
  readonly #tasks: TaskGroup
  readonly #idle: Wakeable
  readonly #attaching = new Mutex()
  readonly #attempts = new Map<string, Attempt>()
  /** The last result of `#target` for each address, with the CID of the version that was current. */
  readonly #targets = new Map<string, { readonly target: Target, readonly version: string | undefined }>()
  /** The addresses that must be checked again when their running check ends. */
  readonly #due = new Set<string>()

  constructor (components: SignerComponents) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'warn')
    this.#idle = new Wakeable(components.clock)
  }

  async start (): Promise<void> {
    const { content, ring, isCurrent } = this.#components
    content.onNameChange(() => this.#idle.wake())
    this.#tasks.spawn('publishing IPNS records', async ({ signal }) => {
      while (!signal.aborted) {
        this.#tasks.spawn('publishing an IPNS record', async () => await this.check())
        await this.#idle.sleep(ring.bindings.size === 0 || isCurrent() ? checkInterval : catchUpInterval, signal)
      }
    })
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Publishes the records that are due. A slow lookup for one address does not delay the others. */
  async check (): Promise<void> {
    await Promise.all(Array.from(this.#components.ring.bindings.keys(), async (address) => {
      this.#due.add(address)
      while (this.#due.has(address) || this.#tasks.isRunning(address)) {
        await this.#tasks.singleFlight(address, async (options) => {
          this.#due.delete(address)
          await this.#update(address, options)
        })
      }
    }))
  }

  /** Returns true if the address followed its name at the last check, or has not been checked yet. */
  follows (address: string): boolean {
    const target = this.#targets.get(address)?.target
    return target !== 'detached' && target !== 'replaced'
  }

  /** Attaches a key to a name, and returns its address. Without a key, it keeps the name's address, or creates one. */
  async attach (name: string, given: PrivateKey | undefined, options: AbortOptions): Promise<string> {
    const { ring, pinset } = this.#components
    return await this.#attaching.run(async () => {
      const state = await readName(pinset, name, options)
      const lineage = typeof state === 'object' ? continueLineage(state) : undefined
      if (lineage === undefined) throw nameNotFound(name)
      const used = (await this.addresses(options)).filter((each) => each.state !== 'detached')
      const present = used.find((each) => each.name === name)
      if (given === undefined && present !== undefined) return this.#retry(present.address)
      const key = given ?? await generateKeyPair('Ed25519')
      const address = addressOfKey(key)
      const other = used.find((each) => each.address === address && each.name !== name)
      if (other !== undefined) {
        const remedy = `Run "pinswarm unshare --ipns ${address}" first`
        throw new ApiError(409, `that key is attached to ${JSON.stringify(other.name)}. ${remedy}`)
      }
      if (used.filter((each) => each.address !== address).length >= maxIpnsAddresses) {
        throw new ApiError(409, `a server signs for at most ${maxIpnsAddresses} IPNS addresses. Use another server`)
      }
      await ring.saveKey(key)
      await ring.update(address, (before) => ({ name, lineage, attached: true, record: before?.record }))
      return this.#retry(address)
    })
  }

  async addresses (options: AbortOptions): Promise<ReadonlyArray<Omit<IpnsAddress, 'signer'>>> {
    return await Promise.all(Array.from(this.#components.ring.bindings, async ([address, { name }]) => ({
      name,
      address,
      ...this.#stateOf(address, await this.#target(address, options))
    })))
  }

  /**
   * Resolves an address for the gateway, without the DHT. Returns undefined if this server does not sign for it, and
   * throws if its name is not shared.
   */
  async resolve (address: string, options: AbortOptions): Promise<ResolvedName | undefined> {
    const { ring, content } = this.#components
    const binding = ring.bindings.get(address)
    if (binding?.attached !== true) return undefined
    const named = await content.named(binding.name, options)
    const isChecked = named === undefined || this.#targets.get(address)?.version === named.pin.cid.toString()
    if (!isChecked) await this.#target(address, options)
    if (!this.follows(address)) return undefined
    const target = this.#targets.get(address)?.target
    if (named === undefined || typeof target !== 'object') throw notFound()
    const { path } = target
    const own = await this.#ownRecord(address)
    return { path, ttl, expiresAt: Infinity, record: own?.path === path ? own.bytes : undefined }
  }

  #retry (address: string): string {
    this.#attempts.delete(address)
    this.#targets.delete(address)
    this.#idle.wake()
    return address
  }

  #stateOf (address: string, target: Target): Pick<IpnsAddress, 'state' | 'problem'> {
    if (target === 'replaced') {
      const problem = 'the name was removed and created again, or changed many times while this server was offline. '
        + `If it is still yours, run "pinswarm share NAME --ipns-key ${address}". Otherwise, run "pinswarm unshare --ipns ${address}"`
      return { state: 'detached', problem }
    }
    if (typeof target === 'string') return { state: target }
    const attempt = this.#attempts.get(address)
    if (attempt?.path === target.path) {
      return attempt.failure === undefined ? { state: 'published' } : { state: 'failed', problem: attempt.failure }
    }
    const behind = 'this server is still receiving the pinset. Follow it with "pinswarm health sync"'
    return { state: 'pending', problem: this.#components.isCurrent() ? undefined : behind }
  }

  /** Derives the target from the pinset. A name's absence is never stored, because a replay or an undo can end it. */
  async #target (address: string, options: AbortOptions): Promise<Target> {
    const { ring, pinset, content, isCurrent } = this.#components
    const binding = ring.bindings.get(address)
    const state = binding?.attached === true ? await readName(pinset, binding.name, options) : undefined
    const current = typeof state === 'object' ? state.current : undefined
    const lineage = typeof state === 'object' ? continueLineage(state, binding?.lineage) : undefined
    let target: Target = state === 'unknown' ? 'private' : current?.shared === true ? 'replaced' : 'detached'
    if (current !== undefined && lineage !== undefined) {
      if (isCurrent()) await ring.update(address, (now) => now === binding && now ? { ...now, lineage } : undefined)
      // The share mark alone is not enough, because an expired version still has it.
      const isServed = current.shared && await content.named(current.name, options) !== undefined
      target = isServed ? { path: `/ipfs/${current.content}` } : 'private'
    }
    this.#targets.set(address, { target, version: current?.cid })
    return target
  }

  async #ownRecord (address: string): Promise<SignedRecord | undefined> {
    const record = this.#components.ring.bindings.get(address)?.record
    return record === undefined ? undefined : await newestSigned(address, [Buffer.from(record, 'base64')])
  }

  async #update (address: string, options: AbortOptions): Promise<void> {
    const { isCurrent, clock, log } = this.#components
    if (!isCurrent()) return
    const target = await this.#target(address, options)
    if (typeof target === 'string') return void this.#attempts.delete(address)
    const { path } = target
    const last = this.#attempts.get(address)
    if (last?.path === path && timeSince(clock, last.at) < last.delay) return
    if (last?.path !== path) this.#attempts.delete(address)
    try {
      const isPublished = await this.#publish(address, path, options)
      if (isPublished) this.#attempts.set(address, { path, at: clock.now(), delay: putInterval })
      else this.#idle.wake()
    } catch (error) {
      options.signal?.throwIfAborted()
      const failure = errorText(error)
      if (failure !== last?.failure) log.warn(`failed to publish /ipns/${address}:`, failure)
      const delay = last?.failure === undefined ? checkInterval / 2 : Math.min(2 * last.delay, maxRetryDelay)
      this.#attempts.set(address, { path, at: clock.now(), delay, failure })
    }
  }

  /** Returns false if the name has changed during the lookup, so that nothing was sent. */
  async #publish (address: string, path: string, options: AbortOptions): Promise<boolean> {
    const { ring, dht, isCurrent, clock } = this.#components
    const key = await ring.readKey(address)
    if (key === undefined) throw new Error(`${ring.keyPath(address)} is missing. Put your copy of the key there`)
    // A failed lookup ends the attempt, because the sequence number must exceed that of the network.
    const network = await newestSigned(address, await lookUpRecords(dht, address, options))
    const target = await this.#target(address, options)
    if (!isCurrent() || typeof target === 'string' || target.path !== path) return false
    const own = await this.#ownRecord(address)
    const isNewest = own !== undefined
      && (network === undefined || network.sequence < own.sequence || equals(network.bytes, own.bytes))
    const record = isNewest && own.path === path && own.expiresAt - clock.now() > renewBelow
      ? own.bytes
      : await this.#sign(key, path, own, network)
    await putRecord(dht, address, record, options)
    return true
  }

  /** Signs a record and stores it, so that its sequence number is never used again, even after a crash. */
  async #sign (
    key: PrivateKey,
    path: string,
    own: SignedRecord | undefined,
    network: SignedRecord | undefined
  ): Promise<Uint8Array> {
    const { ring, clock } = this.#components
    const sequence = [own, network].reduce(
      (highest, each) => each !== undefined && each.sequence >= highest ? each.sequence + 1n : highest,
      BigInt(Math.floor(clock.now() / 1000))
    )
    if (sequence > maxSequence) throw new Error('the key has used up its sequence numbers. Attach another key')
    // A clock that has fallen behind must not replace a valid record with an expired one.
    const expiry = new Date(Math.max(clock.now() + validity, own?.expiresAt ?? 0)).toISOString()
    const bytes = marshalIPNSRecord(
      await createIPNSRecordWithExpiration(key, path, sequence, expiry, { ttlNs: ttl * 1e6, v1Compatible: true })
    )
    const record = bytes.toBase64()
    await ring.update(addressOfKey(key), (binding) => binding && { ...binding, record })
    return bytes
  }
}
