/**
 * Simulates one seed of a peer that acts, and meets faults, at any moment of its sync. Its cluster has a history in
 * which files were removed, added again and unshared, and in which a site had several versions.
 */
import { CID } from 'multiformats/cid'
import { every } from '../../../src/base/component.ts'
import { RpcError } from '../../../src/base/errors.ts'
import type { Freshness } from '../../../src/cluster/freshness/freshness.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { readName } from '../../../src/content/versions/reader.ts'
import { laterExpiry } from '../../../src/model/pin/kept-options.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { isShared, shareKey } from '../../../src/model/pin/sharing.ts'
import { syncProtocol } from '../../../src/pinset/crdt-map/bulk/frames.ts'
import { ownChanges } from '../../../web/features/publishing/own-changes.ts'
import { collect } from '../../contract/values.ts'
import { seededRandom } from '../../doubles/random.ts'
import { folder } from '../../src/content/versions/versions.ts'
import { RandomSource } from '../simulation/scenario.ts'
import { SimCluster } from '../simulation/sim-cluster.ts'
import { EmbeddedIpfs } from './embedded-ipfs.ts'
import { withSimulatedGlobals } from './globals.ts'
import { editorOf, type Member } from './workloads/actions.ts'
import { addArguments, type SimFile, uniqueFile } from './workloads/files.ts'
import { namesOf } from './workloads/names.ts'

const site = 'site'
const hour = 3_600_000

/** A `resynced` server has lost its pinset, but not its content. A `returning` one has missed most of the history. */
const roles = ['new', 'tab', 'resynced', 'returning', 'returning tab'] as const
/** The earlier release cannot look up pins. Go cannot send blocks in bulk either. */
const sources = ['current', 'earlier', 'go'] as const

const isAlone = (freshness: Freshness): boolean => !freshness.knowsHeads && !freshness.isSyncing

class FirstSync {
  readonly cluster: SimCluster<EmbeddedIpfs>
  readonly role: typeof roles[number]
  readonly kind: typeof sources[number]
  readonly #dice: RandomSource
  readonly #files: readonly SimFile[]
  readonly #source: Member
  readonly #joiner: Member
  /** The pins and the site's version at the end of the history, and when the joiner last ran. */
  #present = new Map<string, Pin>()
  #last = new Map<string, Pin>()
  #versions: ReadonlyArray<string | undefined> = []
  /** The files that the joiner has changed, with the acknowledged outcome. */
  readonly #changed = new Map<SimFile, 'added' | 'removed' | 'unknown'>()
  /** The expiry that each add of the joiner has requested. */
  readonly #expiries = new Map<SimFile, number | undefined>()
  #edits = 0

  constructor (seed: number, files: readonly SimFile[]) {
    const dice = this.#dice = new RandomSource(seed)
    this.role = roles[seed % roles.length] ?? 'new'
    this.kind = sources[seed % sources.length] ?? 'current'
    this.#files = files
    // Small batches give the replay many intermediate states.
    const crdtOf = () => ({ sync: true, bulk: { groupBlocks: 2 }, fetching: { maxWaitingBlocks: 3 } })
    this.cluster = new SimCluster(
      seed,
      dice,
      { members: 2, crdtOf },
      (each) => new EmbeddedIpfs(each.clock, each.random)
    )
    this.cluster.healNetwork()
    const [source, joiner] = this.cluster.members as [Member, Member]
    this.#source = source
    this.#joiner = joiner
    joiner.ipfs.isTab = joiner.ipfs.unpinsLikeTab = this.role.includes('tab')
    for (const { ipfs } of this.cluster.members) ipfs.settings.repair = false
  }

  async writeHistory (): Promise<void> {
    const { cluster, role } = this
    const [source, joiner] = [this.#source, this.#joiner]
    const forgetPinset = joiner.disk.backUp()
    await cluster.complete('start', source.start())
    if (this.kind === 'go') await source.ipfs.peer.context.transport.unhandle(syncProtocol)
    if (role !== 'new' && role !== 'tab') await cluster.complete('start', joiner.start())
    await cluster.clock.advance(40_000)
    await this.#edit(role === 'resynced' ? 60 : 15)
    await cluster.clock.advance(30_000)
    await cluster.complete('stop', joiner.stop())
    const before = await this.#state()
    if (role === 'resynced') forgetPinset()
    else await this.#edit(60)
    await cluster.clock.advance(60_000)
    const { pins, version } = await this.#state()
    const isReturning = role.startsWith('returning')
    this.#present = pins
    if (isReturning) this.#last = before.pins
    this.#versions = [version, isReturning ? before.version : undefined]
  }

  async sync (): Promise<void> {
    const { cluster } = this
    const [dice, joiner] = [this.#dice, this.#joiner]
    const observing = new AbortController()
    joiner.disk.writeTime = dice.of([20, 100])
    joiner.ipfs.onCreated = (peer) => this.#watch(peer)
    const onError = (error: unknown): void => cluster.note(`observing failed: ${String(error)}`)
    void every(cluster.clock, 40, async () => await this.#observe(), { signal: observing.signal, onError })
    if (dice.chance(0.4)) cluster.network.partition([joiner.id])
    cluster.act('start', joiner)
    await cluster.runSteps(30, [0, 20, 50, 100, 300], async () => await this.#act())
    await cluster.heal()
    const isSynced = async (): Promise<boolean> => joiner.peer.lacking().length === 0 && await this.#agrees()
    if (!await cluster.within(isSynced, 600_000)) cluster.fail('the peers do not agree')
    observing.abort()
    await cluster.clock.advance(60_000)
  }

  async expectResult (): Promise<void> {
    const { cluster } = this
    const { pins } = await this.#state()
    for (const file of this.#files) {
      const [before, now] = [this.#present, pins].map((all) => all.get(file.root.toString()))
      const change = this.#changed.get(file)
      if (change === 'removed' && now !== undefined) cluster.fail(`${file.name} came back after its removal`)
      if (change === 'added' && now === undefined) cluster.fail(`the add of ${file.name} was lost`)
      if (change !== 'removed' && change !== 'unknown' && before !== undefined) {
        const expireAt = change === 'added' ? laterExpiry(before.expireAt, this.#expiries.get(file)) : before.expireAt
        const [was, is] = [{ ...before, expireAt }, now].map((pin) =>
          JSON.stringify([pin?.name, pin?.metadata, pin?.expireAt])
        )
        if (was !== is) cluster.fail(`${file.name} has ${is} instead of ${was}`)
      }
      const status = (await this.#joiner.ipfs.peer.context.tracker.status(file.root)).status
      if (now !== undefined && change !== 'unknown' && status !== 'pinned') cluster.fail(`${file.name} is ${status}`)
    }
  }

  async #state (): Promise<{ readonly pins: Map<string, Pin>, readonly version: string | undefined }> {
    const { peer } = this.#source
    const pins = new Map((await collect(peer.pins())).map((pin) => [pin.cid.toString(), pin]))
    return { pins, version: (await namesOf(peer).get(site))?.current.cid }
  }

  async #agrees (): Promise<boolean> {
    const [one, other] = await Promise.all(this.cluster.members.map(async ({ peer }) => await collect(peer.pins())))
    return one?.map(({ cid }) => cid.toString()).join() === other?.map(({ cid }) => cid.toString()).join()
  }

  /** Makes random changes on the source. */
  async #edit (count: number): Promise<void> {
    const { peer } = this.#source
    const dice = this.#dice
    const change = async (): Promise<unknown> => {
      const [file, name] = [dice.of(this.#files), `edit ${++this.#edits}`]
      if (dice.chance(0.2)) {
        return await namesOf(peer).publish(site, folder({ index: name }), { share: true, keep: 100 })
      }
      if (!await peer.consensus.log.pinset.has(file.root)) {
        return await collect(
          peer.add(
            ...addArguments(file, {
              name,
              expireAt: dice.chance(0.5) ? undefined : this.cluster.clock.now() + 24 * hour
            })
          )
        )
      }
      if (dice.chance(0.5)) return await peer.unpin(file.root)
      const metadata = { [shareKey]: dice.chance(0.5) ? file.root.toString() : null }
      return await collect(editorOf(peer).pinSet([file.root], { name, metadata }))
    }
    await this.cluster.complete(
      'the history',
      (async () => {
        for (let left = count; left > 0; left--) await change()
      })()
    )
  }

  /** Lets the joiner do something, or meet a fault. */
  async #act (): Promise<void> {
    const { cluster } = this
    const [dice, joiner] = [this.#dice, this.#joiner]
    const file = dice.of(this.#files)
    const action = dice.of(
      ['add', 'add', 'remove', 'read', 'read', 'add', 'gc', 'crash', 'cut', 'join', 'start', 'start', 'start'] as const
    )
    if (action === 'start' || action === 'join') return cluster.act(action, joiner)
    if (!joiner.isUp || !joiner.peer.isReady) return
    cluster.note(`${action} ${file.name}`)
    if (action === 'cut') return cluster.network.disconnect(joiner.id, this.#source.id)
    if (action === 'crash') return void await joiner.crash(false)
    const { peer } = joiner.ipfs
    const work = action === 'gc'
      ? peer.repoGc({ local: true })
      : action === 'read'
      ? this.#read(peer, file)
      : this.#change(peer, file, action)
    cluster.spawn(action, Promise.race([work, joiner.life.died]))
  }

  async #change (peer: ClusterPeer, file: SimFile, action: 'add' | 'remove'): Promise<void> {
    const { freshness } = peer.context
    const { isTab } = this.#joiner.ipfs
    if (this.#changed.has(file) || (isAlone(freshness) && !(isTab && action === 'add'))) return
    // A server without a connection writes on its saved state, as a lone server must. So does a removal in a tab.
    let wasAlone = false
    const unlisten = freshness.onChange(() => wasAlone ||= isAlone(freshness))
    const hasStalled = (): boolean => freshness.decide('add') === 'ask'
    this.#changed.set(file, 'unknown')
    if (action === 'remove') await peer.unpin(file.root).finally(unlisten)
    else {
      const expireAt = this.#dice.chance(0.5) ? undefined : this.cluster.clock.now() + hour
      this.#expiries.set(file, expireAt)
      const [entries, options] = addArguments(file, { expireAt }, true)
      await collect(peer.add(entries, { ...options, keepName: true })).finally(unlisten)
    }
    if ((isTab && action === 'add') || !(wasAlone || hasStalled())) {
      this.#changed.set(file, action === 'add' ? 'added' : 'removed')
    }
  }

  /** A connected peer gives the cluster's answer. If its source cannot look pins up, it may give its last state. */
  async #read (peer: ClusterPeer, file: SimFile): Promise<void> {
    const { freshness } = peer.context
    let isConnected = freshness.is('asking') || freshness.knowsHeads
    const unlisten = freshness.onChange(() => isConnected &&= !isAlone(freshness))
    const names = peer.names ?? ownChanges(peer)
    const pin = await peer.pinGet(file.root).catch(() => undefined)
    const version = (await names.get(site).finally(unlisten))?.current.cid
    if (!isConnected) return
    const key = file.root.toString()
    const isLast = this.kind !== 'current'
    const expected = [this.#present.get(key)?.name, ...isLast && this.#last.has(key) ? [this.#last.get(key)?.name] : []]
    if (!this.#changed.has(file) && !expected.includes(pin?.name)) {
      this.cluster.fail(`a lookup of ${file.name} gave "${pin?.name}" instead of "${expected.join('" or "')}"`)
    }
    if (version !== this.#versions[0] && !(isLast && version !== undefined && version === this.#versions[1])) {
      this.cluster.fail('a lookup of the site gave another version')
    }
  }

  /** Checks what the joiner fetches and drops, and removes the methods that its source lacks. */
  #watch (peer: ClusterPeer): void {
    const { connector, rpc } = peer.context
    const isChanged = (cid: CID): boolean => [...this.#changed.keys()].some(({ root }) => root.equals(cid))
    peer.addEventListener('status:changed', ({ detail: { cid, status } }) => {
      const isKnown = [this.#present, this.#last].some((pins) => pins.has(cid.toString()))
      if (status.startsWith('pin') && !isKnown && !isChanged(cid)) {
        this.cluster.fail(`${cid.toString()} is fetched, but was removed`)
      }
    })
    const { unpin } = connector
    connector.unpin = async (cid, options) => {
      if (this.#present.has(cid.toString()) && !isChanged(cid)) {
        this.cluster.fail(`${cid.toString()} is dropped, but is current`)
      }
      await unpin(cid, options)
    }
    const call = rpc.call.bind(rpc)
    const lacked = { current: /^$/, earlier: /^Pinset\./, go: /^(?:Pinset|Replication)\./ }[this.kind]
    rpc.call = async (to, method, ...args) => {
      if (lacked.test(method)) throw new RpcError('unknown method', 'server', { errorCode: 'unknown_method' })
      const isGoVersion = this.kind === 'go' && method === 'Cluster.Version'
      return isGoVersion ? '1.1.6' as never : await call(to, method, ...args)
    }
  }

  /** Checks the pinset from which the gateway decides what is public. */
  async #observe (): Promise<void> {
    const joiner = this.#joiner
    if (!joiner.isUp || !joiner.peer.isReady) return
    const { pinset } = joiner.peer.consensus.log
    for (const file of this.#files) {
      const pin = await pinset.get(file.root)
      const mayBeShared = [this.#present, this.#last].map((pins) => pins.get(file.root.toString()))
        .some((each) => each !== undefined && isShared(each))
      if (pin !== undefined && isShared(pin) && !mayBeShared) {
        this.cluster.fail(`${file.name} is served, but is not shared`)
      }
    }
    const state = await readName(pinset, site)
    if (typeof state === 'object' && !this.#versions.includes(state.current.cid)) {
      this.cluster.fail(`an old version of the site is served: ${CID.parse(state.current.cid).toString()}`)
    }
  }
}

export async function simulateFirstSync (seed: number): Promise<{ failures: readonly string[], trace: string }> {
  const files = await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map(async (number) => await uniqueFile(`file ${number}`, 2)))
  const run = new FirstSync(seed, files)
  const { cluster } = run
  await withSimulatedGlobals(cluster.clock, seededRandom(seed), async () => {
    try {
      await run.writeHistory()
      await run.sync()
      await cluster.complete('the last checks', run.expectResult())
    } finally {
      await cluster.end()
    }
  })
  return { failures: cluster.failures, trace: [`${run.role} peer, ${run.kind} source`, ...cluster.trace].join('\n') }
}
