/** Changes some options of existing pins, and keeps the others. */
import { equals } from 'multiformats/bytes'
import type { CID } from 'multiformats/cid'
import { PinNotFoundError, PinRefusedError } from '../../base/errors.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { catchUp, failure, inChunks, writeAll } from '../../cluster/pins/bulk.ts'
import { preparePin } from '../../cluster/pins/pin-rules.ts'
import { rootsByPart } from '../../cluster/pins/shard-removal.ts'
import { hasHigherFactor, partName, partsOf } from '../../cluster/pins/shards.ts'
import { guardVersion } from '../../content/versions/version-guard.ts'
import { distinct } from '../../model/blocks/block.ts'
import type { EditOptions, EditResult, PinEdit } from '../../model/pin/editing.ts'
import { withoutExternalEntry } from '../../model/pin/external.ts'
import { asStored } from '../../model/pin/pin-json.ts'
import { encodePin } from '../../model/pin/pin-proto.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { pinTypeFlag } from '../../model/pin/pin.ts'
import type { PinSelection } from '../../model/pin/selection.ts'
import { isShared, shareKey, unshared } from '../../model/pin/sharing.ts'
import { belongsToName } from '../../model/pin/versions.ts'
import { HolderChoice, losesHolders } from './holders.ts'
import { completeUnshare } from './unshare.ts'

interface Change {
  readonly before: Pin
  readonly after: Pin
}

/** The changes to one pin. For sharded content, they include the changes to its parts. */
interface Plan {
  readonly root: Pin
  readonly changes: readonly Change[]
}

/** Returns true if the edit only removes the share mark. */
const onlyUnshares = ({ metadata: { [shareKey]: mark, ...entries } = {}, ...options }: PinEdit): boolean =>
  mark === null && [...Object.values(entries), ...Object.values(options)].every((value) => value === undefined)

export async function* setPins (
  components: EditorContext,
  pins: readonly CID[] | PinSelection,
  edit: PinEdit,
  options: EditOptions = {}
): AsyncGenerator<EditResult> {
  const { signal } = options
  if (typeof edit.expireAt === 'number' && edit.expireAt <= components.clock.now()) {
    throw new PinRefusedError('the expiry is in the past', { errorCode: 'invalid_request' })
  }
  await (onlyUnshares(edit) ? catchUp(components, 'withdraw', { signal }) : catchUp(components, 'rewrite', { signal }))
  const request = new EditRequest(components, edit, options)
  const types = pinTypeFlag('pin') | pinTypeFlag('meta-pin')
  const targets = Symbol.iterator in pins
    ? distinct(pins)
    : components.consensus.log.pinset.pins({ ...pins, types, signal })
  yield* inChunks<CID | Pin, EditResult>(
    targets,
    async (chunk) => await request.run(chunk),
    options
  )
}

class EditRequest {
  readonly #components: EditorContext
  readonly #edit: PinEdit
  readonly #options: EditOptions
  readonly #holders: HolderChoice
  /**
   * For each shard's CID, the root pin that sets the lower limit for the shard's replication factors. Files can share a
   * shard, and an edit of one file must not remove copies that another needs. The limit comes from the file with the
   * highest factor among those that use the shard and are not being edited.
   */
  readonly #floors = new Map<string, Pin>()

  constructor (components: EditorContext, edit: PinEdit, options: EditOptions) {
    this.#components = components
    this.#edit = edit
    this.#options = options
    this.#holders = new HolderChoice(components)
  }

  async run (targets: ReadonlyArray<CID | Pin>): Promise<readonly EditResult[]> {
    const { dryRun = false, signal } = this.#options
    let floors: Promise<void> | undefined
    const findFloors = async (): Promise<void> => await (floors ??= this.#findFloors(targets))
    const plans = await Promise.all(
      targets.map(async (target) =>
        await this.#plan(target, findFloors).catch((error: unknown) =>
          failure('cid' in target ? target.cid : target, error)
        )
      )
    )
    const roots = plans.flatMap((plan) => 'changes' in plan ? plan.root : [])
    const sharing = dryRun ? undefined : await this.#changeSharing(roots, !targets.some((target) => 'cid' in target))
    const planned = plans.flatMap((plan) => 'changes' in plan ? plan.changes : [])
    const { replicationFactorMin: min = 0 } = this.#edit
    if (planned.some(({ before }) => before.allocations.length < min)) {
      await this.#components.awaitMetrics?.(min, { signal })
    }
    const shrinking = planned.flatMap(({ before, after }) => losesHolders(before, after) ? before : [])
    const confirmed = await this.#holders.confirmed(shrinking, { signal })
    await this.#holders.loadVersions(roots, { signal })
    const written = await Promise.all(plans.map(async (plan): Promise<Plan | EditResult> => {
      if (!('changes' in plan)) return plan
      const { root } = plan
      if (plan.changes.length === 0) return { cid: root.cid, outcome: 'unchanged', pin: root }
      try {
        const changes = plan.changes.map(({ before, after }) => ({
          before,
          after: { ...after, allocations: this.#holders.allocations(before, after, confirmed.get(before)) }
        }))
        if (!dryRun) {
          for (const change of changes) await this.#holders.protect(change, { signal })
          await writeAll(this.#components, changes, { signal })
        }
        return { root: changes.find(({ before }) => before === root)?.after ?? root, changes }
      } catch (error) {
        return failure(root.cid, error)
      }
    }))
    if (!dryRun) await this.#components.consensus.log.settled()
    // A pin that is withdrawn seems to have no mark, so sharing it is always a change.
    if (written.some((plan) => 'changes' in plan && isShared(plan.root))) await sharing?.share?.complete({ signal })
    const results = await Promise.all(written.map(async (plan): Promise<EditResult> => {
      if (!('changes' in plan)) return plan
      const { cid } = plan.root
      try {
        if (!dryRun) await this.#verify(plan)
        return { cid, outcome: 'changed', pin: asStored(plan.root) }
      } catch (error) {
        return failure(cid, error)
      }
    }))
    const isUnshare = sharing !== undefined && this.#edit.metadata?.[shareKey] === null && sharing.targets.length > 0
    return isUnshare ? await this.#confirmUnshare(results, sharing.targets, sharing.wasShared) : results
  }

  /** Withdraws the pins whose link the edit ends, and begins the share that it asks for. */
  async #changeSharing (roots: readonly Pin[], areNamed: boolean) {
    const [{ withdrawals }, abort] = [this.#components, { signal: this.#options.signal }]
    const mark = this.#edit.metadata?.[shareKey]
    if (mark === undefined) return undefined
    // A pin that a user unshares by its CID may have been shared on a server that this one has not heard from.
    const ended = areNamed && onlyUnshares(this.#edit)
      ? roots
      : roots.filter(({ cid, metadata }) => shareKey in metadata && mark !== cid.toString())
    const targets = (await Promise.all(ended.map(async (root) => await withdrawals.targetsOf(root, true, abort))))
      .flat()
    await withdrawals.withdraw(targets)
    const isShare = roots.some((root) => mark === root.cid.toString() && !belongsToName(root))
    const share = isShare && mark !== null ? await withdrawals.share(mark, abort) : undefined
    return {
      targets,
      share,
      wasShared: new Set(ended.filter(({ metadata }) => shareKey in metadata).map(({ cid }) => cid.toString()))
    }
  }

  /** Completes the results of an edit that unshares, and asks the other servers. */
  async #confirmUnshare (results: readonly EditResult[], targets: readonly string[], wasShared: ReadonlySet<string>) {
    const { unconfirmed, failure: reason } = await completeUnshare(this.#components, targets, {
      signal: this.#options.signal
    })
    return results.map((result): EditResult => {
      const { cid, outcome, pin } = result
      if (pin === undefined) return result
      return reason !== undefined ? failure(cid, reason) : {
        cid,
        outcome: wasShared.has(cid.toString()) ? 'changed' : outcome,
        pin: { ...pin, metadata: unshared(pin.metadata) },
        ...unconfirmed.length > 0 && { unconfirmed }
      }
    })
  }

  async #findFloors (targets: ReadonlyArray<CID | Pin>): Promise<void> {
    const edited = new Set(targets.map((target) => ('cid' in target ? target.cid : target).toString()))
    for (const [part, roots] of await rootsByPart(this.#components, { signal: this.#options.signal })) {
      const [first, ...others] = roots.filter(({ cid }) => !edited.has(cid.toString()))
      if (first === undefined) this.#floors.delete(part)
      else this.#floors.set(part, others.reduce((one, other) => hasHigherFactor(other, one) ? other : one, first))
    }
  }

  async #plan (target: CID | Pin, findFloors: () => Promise<void>): Promise<Plan> {
    const { check, dryRun = false, signal } = this.#options
    const { consensus: { log: { pinset }, replay }, freshness } = this.#components
    const cid = 'cid' in target ? target.cid : target
    const isLeftToWithdrawal = onlyUnshares(this.#edit) && !dryRun
    if (!isLeftToWithdrawal) await freshness.require('rewrite', { signal, target: { cid } })
    const root = 'cid' in target
      ? target
      : await pinset.get(cid, { signal }) ?? (isLeftToWithdrawal ? await replay?.pinset.stored.get(cid) : undefined)
    if (root === undefined) throw new PinNotFoundError()
    check?.(root)
    if (isLeftToWithdrawal) return { root, changes: [] }
    const parts = await Promise.all((await partsOf(this.#components, root, { signal })).map(async (cid) => {
      const part = await pinset.get(cid, { signal })
      if (part === undefined) throw new PinRefusedError(`its part ${cid.toString()} is not in the pinset`)
      return part
    }))
    if (parts.length > 0 && this.#edit.replicationFactorMin !== undefined) await findFloors()
    // An ordinary pin can have the CID of a part. It belongs to whoever pinned it.
    const own = [...parts.filter(({ type }) => type !== 'pin'), root]
    const changes = own.flatMap((pin) => this.#changeOf(pin) ?? [])
    const mark = this.#edit.metadata?.[shareKey]
    if (mark === undefined && isShared(root) && changes.length > 0) await freshness.require('expose', { signal })
    if (mark !== cid.toString()) return { root, changes }
    // A version cannot be shared by an edit, so an old mark on one is not a new decision.
    if (belongsToName(root) && changes.length > 0) await freshness.require('expose', { signal })
    // The saved mark may have been removed elsewhere, so an explicit share is written although nothing differs.
    const isRepeated = changes.length === 0 && !belongsToName(root)
      && !(freshness.is('current') && freshness.permits('expose'))
    return { root, changes: isRepeated ? [{ before: root, after: root }] : changes }
  }

  /** Throws if a conditional write was skipped. */
  async #verify ({ changes }: Plan): Promise<void> {
    for (const { before } of changes) {
      const now = await this.#components.consensus.log.pinset.get(before.cid)
      if (now === undefined) throw new PinRefusedError('the file was removed in the meantime')
      if (this.#changeOf(now) !== undefined) {
        throw new PinRefusedError('the file was changed in the meantime, and that change was kept. Try again')
      }
    }
  }

  /** Applies the edit to a pin, except for its allocations. Returns undefined if the pin already has the values. */
  #changeOf (before: Pin): Change | undefined {
    const { name, expireAt = before.expireAt, metadata } = this.#edit
    const isPart = before.type === 'shard-pin' || before.type === 'clusterdag-pin'
    const entries = Object.entries({ ...before.metadata, ...metadata })
    const edited = withoutExternalEntry({
      ...before,
      ...this.#factorsOf(before),
      name: name === undefined ? before.name : isPart ? partName(name, before) : name,
      expireAt: expireAt ?? undefined,
      metadata: Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== null))
    })
    const after = guardVersion(edited, before)
    return equals(encodePin(before), encodePin(after)) ? undefined : { before, after }
  }

  #factorsOf (pin: Pin): Pick<Pin, 'replicationFactorMin' | 'replicationFactorMax'> | undefined {
    const { replicationFactorMin: min, replicationFactorMax: max } = this.#edit
    // The block that lists the shards stays on every peer.
    if (pin.type === 'clusterdag-pin' || (min === undefined && max === undefined)) return undefined
    const wanted = {
      replicationFactorMin: min ?? pin.replicationFactorMin,
      replicationFactorMax: max ?? pin.replicationFactorMax
    }
    try {
      const edited = preparePin({ ...pin, ...wanted }, undefined, this.#components.options, -Infinity)
      const floor = this.#floors.get(pin.cid.toString()) ?? edited
      const { replicationFactorMin, replicationFactorMax } = hasHigherFactor(floor, edited) ? floor : edited
      return { replicationFactorMin, replicationFactorMax }
    } catch (cause) {
      throw new PinRefusedError(
        `a minimum of ${wanted.replicationFactorMin} and a maximum of ${wanted.replicationFactorMax} copies are invalid. The minimum must not exceed the maximum, and -1 must be given for both`,
        { cause, errorCode: 'invalid_request' }
      )
    }
  }
}
