/** Revokes running peers, which keep writing, and checks that their later changes reach no member. */
import type { CID } from 'multiformats/cid'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import type { SimCluster } from '../../simulation/sim-cluster.ts'
import type { EmbeddedIpfs } from '../embedded-ipfs.ts'
import type { Violate } from '../oracles/oracle.ts'
import type { Actions, Member } from './actions.ts'
import { uniqueFile } from './files.ts'

const isRunning = ({ isUp, life }: Member): boolean => isUp && !life.isPaused

/** Gives each peer a member list, and the first one its key. Must be called before they start. */
export function useMemberList ({ members }: SimCluster<EmbeddedIpfs>): void {
  for (const [index, { ipfs }] of members.entries()) ipfs.listRole = index === 0 ? 'manager' : 'member'
}

export async function inviteAll ({ members: [manager, ...others] }: SimCluster<EmbeddedIpfs>): Promise<void> {
  for (const { id, name } of others) await manager?.ipfs.membership.signer.listInvited(id.toString(), name, 'member')
}

/** Writes a pin as a peer would that ignores its own role. */
export async function writeAnyway ({ ipfs, consensus }: Member, cid: CID): Promise<void> {
  ipfs.membership.enforcer.requireMember = () => {}
  await consensus.log.put(pinWith(cid, { replicationFactorMin: -1, replicationFactorMax: -1 }))
}

const { root: forbidden } = await uniqueFile('written after the revocation', 1)

export class Revocations {
  readonly #cluster: SimCluster<EmbeddedIpfs>
  readonly #actions: Actions
  readonly #violate: Violate

  constructor (cluster: SimCluster<EmbeddedIpfs>, actions: Actions, violate: Violate) {
    this.#cluster = cluster
    this.#actions = actions
    this.#violate = violate
  }

  async revoke (victim: Member): Promise<void> {
    const [cluster, actions] = [this.#cluster, this.#actions]
    const [manager] = cluster.members
    if (manager === undefined || manager === victim || actions.members.length - actions.draining.size <= 2) return
    if (!isRunning(manager) || !isRunning(victim)) return
    const absent = actions.members.find((each) =>
      each !== manager && each !== victim && isRunning(each) && cluster.dice.chance(0.6)
    )
    if (absent !== undefined) await actions.crash(absent, false)
    const knows = (member: Member): boolean => {
      const { list } = member.ipfs.membership
      return isRunning(member) && list.refuses(victim.id.toString()) && list.version?.endsWith('?') === false
    }
    await actions.discard(victim, 'damaged', async () => {
      actions.run(manager, `revoke ${victim.name}`, async ({ ipfs }) => {
        await ipfs.membership.manager.revoke(victim.id, { force: true })
      })
      const allKnow = async (): Promise<boolean> => actions.members.every((each) => each === absent || knows(each))
      if (!await cluster.within(allKnow, 30_000)) return
      actions.run(victim, 'write after the revocation', async () => await writeAnyway(victim, forbidden))
      if (absent !== undefined) await this.#bringBack(absent, victim)
      await cluster.clock.advance(90_000)
    })
  }

  /** After the faults, all peers must have the same list, and none may have a later change of a revoked peer. */
  async expectEnforced (): Promise<void> {
    const { members } = this.#actions
    if (new Set(members.map(({ ipfs }) => ipfs.membership.list.version)).size > 1) {
      this.#violate('revocation', 'the member lists differ')
    }
    for (const { name, consensus } of members) {
      if (await consensus.log.pinset.has(forbidden)) this.#violate('revocation', `${name} took a revoked peer's change`)
    }
  }

  /** Starts a server that missed the revocation. At first, it reaches only the revoked peer. */
  async #bringBack (absent: Member, victim: Member): Promise<void> {
    const cluster = this.#cluster
    cluster.healNetwork()
    absent.disk.full = false
    cluster.network.partition([absent.id, victim.id])
    cluster.act('start', absent)
    await cluster.clock.advance(15_000)
    cluster.act('join', absent)
  }
}
