/** Creates and revokes private links in the simulation, and checks that nothing brings a revoked link back. */
import { shortId } from '../../../../src/features/sharing/private-links/token.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import type { EmbeddedIpfs } from '../embedded-ipfs.ts'
import { type Actions, type Member, pinOf } from './actions.ts'
import type { SimFile } from './files.ts'

interface SimLink {
  readonly id: string
  readonly token: string
  readonly file: SimFile
  readonly author: Member
  mayHaveEnded: boolean
  /** The peers that were reported to have the revocation. */
  readonly revokedOn: Set<Member>
}

export const createLink = async ({ ipfs }: Member, { root }: SimFile): ReturnType<EmbeddedIpfs['links']['create']> =>
  await ipfs.links.create({ pin: root, content: root, path: '', label: '' })

export const serves = async ({ ipfs }: Member, token: string): Promise<boolean> =>
  await ipfs.links.open(token) !== undefined

export class LinkActions {
  readonly #cluster: SimCluster<EmbeddedIpfs>
  readonly #actions: Actions
  readonly #files: readonly SimFile[]
  readonly #links: SimLink[] = []

  constructor (cluster: SimCluster<EmbeddedIpfs>, actions: Actions, files: readonly SimFile[]) {
    this.#cluster = cluster
    this.#actions = actions
    this.#files = files
  }

  create (author: Member): void {
    const file = this.#cluster.dice.of(this.#files)
    this.#actions.run(author, `link to ${file.name}`, async ({ life }) => {
      const { id, token } = await createLink(author, file)
      life.check()
      this.#links.push({ id: shortId(id), token, file, author, mayHaveEnded: false, revokedOn: new Set() })
    })
  }

  revoke (member: Member): void {
    if (this.#links.length === 0) return
    const link = this.#cluster.dice.of(this.#links)
    this.#actions.run(
      member,
      `revoke link ${link.id} to ${link.file.name}`,
      async ({ ipfs: { links, peer }, life }) => {
        link.mayHaveEnded = true
        const unconfirmed = await links.revoke(link.id)
        life.check()
        if (unconfirmed === undefined) return
        const confirmed = peer.members().filter(({ id, name }) => !unconfirmed.includes(name || id.toString()))
        for (const each of this.#actions.members) {
          if (each === member || confirmed.some(({ id }) => id.equals(each.id))) link.revokedOn.add(each)
        }
      }
    )
  }

  /** A peer whose folder is rolled back forgets its newer links and revocations. */
  rolledBack (member: Member): void {
    for (const link of this.#links) {
      link.revokedOn.delete(member)
      link.mayHaveEnded ||= link.author === member
    }
  }

  /** Checks, at any time, that no peer serves a link after it has confirmed the revocation. */
  async observe (): Promise<void> {
    for (const { id, token, revokedOn } of this.#links) {
      for (const member of revokedOn) {
        if (!member.isUp || member.life.isPaused || !await serves(member, token).catch(() => false)) continue
        this.#cluster.fail(`${member.name} serves link ${id} after confirming its revocation`)
      }
    }
  }

  /** Checks that the healed peers agree on each link. Unless pins may have been removed, only a revocation ends one. */
  async expectAgreement (mayRemovePins: boolean): Promise<void> {
    const { members } = this.#actions
    await this.observe()
    for (const { id, token, file, author, mayHaveEnded } of this.#links) {
      const answers = new Set(await Promise.all(members.map(async (member) => await serves(member, token))))
      const isPromised = !mayHaveEnded && !mayRemovePins && await pinOf(author, file) !== undefined
      if (answers.size > 1) this.#cluster.fail(`only some peers serve link ${id}`)
      else if (isPromised && answers.has(false)) this.#cluster.fail(`link ${id} has ended without a revocation`)
    }
  }
}
