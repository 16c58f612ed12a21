/** Publishes, removes and restores the versions of one name, edits its paths, and checks what retention removes. */
import { CID } from 'multiformats/cid'
import type { Peer } from '../../../../src/cluster/peer.ts'
import { day, headsOf, replaces, stateOf } from '../../../../src/content/versions/history.ts'
import type { Names, NameSource, NameVersion } from '../../../../src/content/versions/names.ts'
import { encodeRecord, versionBlocks, versionOf } from '../../../../src/content/versions/record.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { collect } from '../../../contract/values.ts'
import {
  added,
  edit,
  entriesOf,
  type Files,
  folder,
  isWithin,
  move,
  moved,
  withFolders,
  without
} from '../../../src/content/versions/versions.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import { largeDisk } from '../disks/block-disk.ts'
import { type EmbeddedIpfs, gracePeriod } from '../embedded-ipfs.ts'
import { EncryptionOracle, sealed, writers } from '../oracles/encryption-oracle.ts'
import { HistoryOracle, keepDaily } from '../oracles/history-oracle.ts'
import type { Oracle, Violate } from '../oracles/oracle.ts'
import { SpareOracle } from '../oracles/spare-oracle.ts'
import { type Actions, editorOf, type Member } from './actions.ts'
import { SimBackup } from './backup.ts'
import type { SimFile } from './files.ts'

const name = 'folder'
const keep = 2
const styles = ['upload', 'put', 'put', 'move', 'move', 'remove', 'rollback', 'restore', 'keep']
const growingStyles = ['upload', 'put', 'put', 'put', 'put', 'put', 'put', 'remove', 'rollback']
/** All uploads have these files, and the folders above them. */
const shared = { index: 'same', 'lib/one': 'first', 'lib/deep/two': 'second' }

export function namesOf ({ names }: Pick<Peer, 'names'>): Names {
  if (names === undefined) throw new Error('the peer has no pin editor')
  return names
}

const keysOf = (version: NameVersion, content: readonly Block[]): readonly string[] =>
  [...content, ...Object.values(versionBlocks(encodeRecord(version), version))].map(({ cid }) => blockKey(cid))

/** Describes a version with these files, so that its copies can be counted. */
export async function versionFile (version: NameVersion, files: Files): Promise<SimFile> {
  const blocks = [...(await added(files)).blocks, ...Object.values(versionBlocks(encodeRecord(version), version))]
  return {
    name: `version ${version.request}`,
    kind: 'recursive',
    bytes: new Uint8Array(),
    root: CID.parse(version.cid),
    blocks: blocks.map(({ cid }) => blockKey(cid)),
    size: blocks.reduce((sum, { bytes }) => sum + bytes.length, 0)
  }
}

/**
 * Returns an edit of `before`, and the files that it must produce. `pick` selects the path to move or remove. Every
 * folder in `before` and in the result has an entry of its own, because it stays when its last file leaves.
 */
function editOf (style: string, before: Files, change: Files, pick: number, request: string): [Files, NameSource] {
  const paths = Object.keys(before).sort()
  const path = paths[Math.floor(pick * paths.length)]
  if (style === 'put' || path === undefined) return [withFolders({ ...before, ...change }), edit(change)]
  if (style === 'remove') return [without(before, path), edit({}, path)]
  const to = `moved-${request}/${path}`
  return [withFolders(moved(before, path, to)), move(path, to)]
}

const within = (files: Files, top: string): Files =>
  Object.fromEntries(Object.entries(files).filter(([path]) => isWithin(path, top)))

/** Returns an edit that puts the folder `docs` back as an earlier version has it. */
const restoreOf = (before: Files, version: string, old: Files): [Files, NameSource] => [
  { ...before, ...within(old, 'docs') },
  { kind: 'edit', entries: [], restore: [{ path: 'docs', version }] }
]

/** Returns an upload that takes back its folder `lib`, as `publish` does with one that it cannot read. */
const keepOf = (before: Files, whole: Files): [Files, NameSource] => [
  { ...without(withFolders(whole), 'lib'), ...within(before, 'lib') },
  { kind: 'folder', entries: [...entriesOf(whole), ...entriesOf({ '': '{"keep":["lib"]}' })] }
]

export class NameActions {
  readonly #cluster: SimCluster<EmbeddedIpfs>
  readonly #oracle: Oracle
  readonly #actions: Actions
  readonly #violate: Violate
  /** The files and the blocks of each content that was requested, by CID. */
  readonly #contents = new Map<string, { readonly files: Files, readonly blocks: readonly Block[] }>()
  /** Each version that has been in a pinset, with the real time at which it first was, by CID. */
  readonly #versions = new Map<string, NameVersion & { readonly writtenAt: number }>()
  readonly #acknowledged = new Map<string, SimFile>()
  readonly #removed = new Set<string>()
  readonly #backup = new SimBackup()
  #requests = 0
  #links = 0
  /** Set if the folder outgrows some holders. All versions then have the same replication factor. */
  #growth: { readonly copies: number, readonly oracle: SpareOracle } | undefined
  /** Set if some writers encrypt. */
  #encryption: EncryptionOracle | undefined
  /** Set if the name has daily versions. */
  #history: HistoryOracle | undefined

  constructor (cluster: SimCluster<EmbeddedIpfs>, oracle: Oracle, actions: Actions, violate: Violate) {
    this.#cluster = cluster
    this.#oracle = oracle
    this.#actions = actions
    this.#violate = violate
    for (const member of cluster.members) member.ipfs.onCreated = (peer) => this.#observe(member, peer)
  }

  /** Gives all members but the first a small store, and makes the files of later versions large enough to fill it. */
  useSmallHolders (): void {
    const { dice, members } = this.#cluster
    for (const { name: machine, ipfs: { blocks } } of members.slice(1)) {
      blocks.capacity = blocks.normalCapacity = dice.of([25_000, 35_000, 45_000])
      this.#cluster.note(`the storage limit of ${machine} is ${blocks.capacity} bytes`)
    }
    this.#growth = { copies: dice.of([-1, 2]), oracle: new SpareOracle(members, 2, this.#violate) }
  }

  /** Lets writers with two lists of recipients, and writers of plaintext, compete for the name. */
  useEncryption (): void {
    this.#encryption = new EncryptionOracle(this.#violate)
  }

  /** Gives the name daily versions, and the `keepFor` of a job, which may be thinned out. */
  useDailyVersions (): void {
    const { members, clock } = this.#cluster
    this.#history = new HistoryOracle(members, clock.now, this.#violate)
  }

  /** After the faults, fails if retention has cost a spare copy for good. Then gives the small holders more space. */
  async expectSpares (): Promise<void> {
    const { oracle } = this.#growth ?? {}
    if (oracle === undefined) return
    await this.#cluster.clock.advance(2 * gracePeriod)
    await this.#cluster.within(async () => oracle.hasRecovered(), 3 * gracePeriod, 10_000)
    oracle.expectRecovered()
    for (const { ipfs: { blocks } } of this.#cluster.members) blocks.capacity = blocks.normalCapacity = largeDisk
  }

  publish (member: Member): void {
    const { dice, clock } = this.#cluster
    const [request, style, pick] = [
      `${++this.#requests}`,
      dice.of(this.#growth === undefined ? styles : growingStyles),
      dice.number()
    ]
    const size = this.#growth === undefined ? 0 : dice.of([12_000, 18_000, 24_000])
    const { label, ...writer } = this.#encryption === undefined ? { label: '' } : dice.of(writers)
    const change = sealed({ [`docs/${dice.below(size === 0 ? 3 : 8)}`]: `text ${request}`.padEnd(size) }, writer)
    const whole = { ...sealed(shared, writer), ...change }
    const copies = this.#growth?.copies ?? dice.of([-1, 1, 2, 2])
    this.#actions.run(member, `publish version ${request} (${style}${label})`, async ({ peer, life }) => {
      const [names, begun] = [namesOf(peer), clock.now()]
      const state = await names.get(name)
      const picked = state?.versions[Math.floor(pick * state.versions.length)]
      const base = style === 'rollback' ? picked : state?.current
      const isUpload = base === undefined || style === 'upload'
      const before = this.#contents.get(base?.content ?? '')?.files
      const [files, source]: [Files, NameSource] = isUpload
        ? [withFolders(whole), folder(whole)]
        : style === 'rollback'
        ? [{ ...before }, { kind: 'path', path: base.content }]
        : style === 'restore'
        ? restoreOf({ ...before }, picked?.cid ?? '', { ...this.#contents.get(picked?.content ?? '')?.files })
        : style === 'keep'
        ? keepOf({ ...before }, whole)
        : editOf(style, { ...before }, change, pick, request)
      const { cid: root, blocks } = await added(files)
      const content = root.toString()
      this.#contents.set(content, { files, blocks })
      const options = {
        request,
        keep,
        ...this.#history && { keepDaily, defaultKeepFor: day },
        // Moves, removals, restores and rollbacks need no key.
        ...(isUpload || style === 'put' || style === 'keep') && writer,
        ...isUpload
          ? { replicationFactorMin: copies, replicationFactorMax: copies }
          : { replaces: headsOf(state).map(({ cid }) => cid) }
      }
      const write = async () => await names.publish(name, source, options)
      const { version, changed } = await (this.#history?.publishing(member, write) ?? write())
      life.check()
      if (version.content !== content) this.#violate('names', `version ${request} has the wrong content`)
      this.#encryption?.written(version.cid, state, await names.get(name))
      if (!changed || this.#removed.has(version.cid)) return
      const file = await versionFile(version, files)
      this.#acknowledged.set(version.cid, file)
      // A version that builds on stored blocks cannot know of damage that no holder has found yet.
      this.#oracle.acknowledge(file, isUpload ? begun : 1)
    })
  }

  /** Publishes several versions within the grace period, as a frequent job does, and links to a few of them. */
  async publishOften (member: Member): Promise<void> {
    const { dice, clock } = this.#cluster
    for (let left = dice.between(3, 8); left > 0; left--) {
      this.publish(member)
      await clock.advance(dice.of([2000, 10_000]))
      // Linked versions must not fill the name.
      if (dice.chance(0.1) && this.#links++ < 2) this.#linkCurrent(member)
    }
  }

  #linkCurrent (member: Member): void {
    this.#actions.run(member, 'link to the current version', async ({ peer, ipfs, life }) => {
      const current = (await namesOf(peer).get(name))?.current
      if (current === undefined) return
      const [pin, content] = [CID.parse(current.cid), CID.parse(current.content)]
      const { token } = await ipfs.links.create({ pin, content, path: '', label: '' })
      life.check()
      this.#history?.linked(member, current.cid, token)
    })
  }

  removeCurrent (member: Member): void {
    this.#actions.run(member, 'remove the current version', async ({ peer }) => {
      const version = (await namesOf(peer).get(name))?.current.cid
      if (version === undefined) return
      this.#release(version)
      await namesOf(peer).remove(name, { version })
    })
  }

  restore (member: Member): void {
    const cids = Array.from(this.#removed, (cid) => CID.parse(cid))
    this.#actions.run(member, 'restore versions', async ({ peer }) => {
      const before = this.#encryption && await namesOf(peer).get(name)
      for (const { cid, outcome } of await collect(editorOf(peer).pinRestore(cids))) {
        if (outcome === 'restored') this.#encryption?.written(cid.toString(), before, await namesOf(peer).get(name))
      }
    })
  }

  backUp (member: Member): void {
    if (this.#versions.size === 0) return
    this.#actions.run(
      member,
      'back up the name',
      async ({ peer }) => await this.#backup.saveName(peer, versionPrefix + name)
    )
  }

  restoreBackup (member: Member): void {
    if (this.#versions.size === 0) return
    this.#actions.run(member, 'restore the name from the backup', async ({ peer }) => {
      await this.#backup.restoreName(peer, (pin, before) => {
        const [was, now] = [before, [...before, pin]].map((pins) =>
          stateOf(pins.flatMap((each) => versionOf(each) ?? []))?.current.cid
        )
        if (was !== undefined && was !== now) this.#violate('names', 'a restore changed the current version')
      })
    })
  }

  /** After the faults, fails unless every peer has each version that must be kept. */
  async expectKept (): Promise<void> {
    const kept = this.#oracle.kept().filter(({ root }) => this.#acknowledged.has(root.toString()))
    for (const member of this.#actions.members) {
      const state = await namesOf(member.peer).get(name)
      const { versions = [] } = state ?? {}
      this.#encryption?.read(state)
      const lacking = kept.find(({ root }) => !versions.some(({ cid }) => cid === root.toString()))
      if (lacking !== undefined) this.#violate('names', `${member.name} lacks ${lacking.name}`)
    }
  }

  #observe (member: Member, peer: Peer): void {
    peer.addEventListener('pin:added', ({ detail }) => {
      const version = versionOf(detail)
      if (version?.name !== name) return
      const { blocks = [], files } = this.#contents.get(version.content) ?? {}
      if (!this.#removed.has(version.cid)) this.#growth?.oracle.pinned(member, detail, keysOf(version, blocks))
      this.#history?.pinned(member, detail, version, keysOf(version, blocks))
      if (this.#versions.has(version.cid)) return
      if (version.recipientsHash !== undefined) this.#cluster.note(`version ${version.request} is encrypted`)
      this.#encryption?.pinned(version, files)
      this.#versions.set(version.cid, { ...version, writtenAt: this.#cluster.clock.now() })
    })
    peer.addEventListener('pin:removed', ({ detail }) => {
      const version = this.#versions.get(detail.toString())
      if (version !== undefined && !this.#removed.has(version.cid)) this.#pruned(member, version)
    })
  }

  #pruned (member: Member, version: NameVersion): void {
    const newer = [...this.#versions.values()].filter(({ cid, number }) =>
      cid !== version.cid && number >= version.number
    )
    const contents = new Set(newer.map(({ content }) => content))
    const successors = newer.filter((each) => replaces(each, version))
    const isEarly = successors.every(({ writtenAt }) => writtenAt + gracePeriod > this.#cluster.clock.now())
    const isThinned = isEarly && successors.length > 0 && this.#history?.isPublishing(member) === true
    const text = `${isThinned ? 'thinning' : 'retention'} removed version ${version.request}`
    this.#cluster.note(text)
    this.#growth?.oracle.removed(version.cid, text)
    this.#history?.pruned(member, version.cid, text, isThinned)
    if (isEarly && !isThinned) {
      this.#violate('names', `${text}, which was a head within the grace period`)
    } else if (contents.size < keep && !contents.has(version.content)) {
      this.#violate('names', `${text}, which had one of the newest contents`)
    }
    this.#release(version.cid)
  }

  #release (cid: string): void {
    this.#removed.add(cid)
    this.#history?.removed(cid)
    const file = this.#acknowledged.get(cid)
    if (file !== undefined) this.#oracle.beginRemoval(file)()
  }
}
