/** Each kind of access that an operator can end: how it is granted, ended, and tried. A removed file counts as one. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { invitationsApi } from '../../../src/api/definitions/invitations.ts'
import { memberListApi } from '../../../src/api/definitions/member-list.ts'
import { rewardsApi } from '../../../src/api/definitions/rewards.ts'
import { ApiError } from '../../../src/api/errors.ts'
import { decodeJoinLink } from '../../../src/network/join/join-link.ts'
import { redeem } from '../../../src/network/join/redeem.ts'
import { InvitationError } from '../../../src/network/join/welcome.ts'
import { collect } from '../../contract/values.ts'
import type { Cluster } from './cluster.ts'
import type { StoredFile } from './files.ts'
import type { Server } from './server.ts'

export type AccessName =
  | 'token'
  | 'upload token'
  | 'admin.token'
  | 'invite.token'
  | 'password'
  | 'link'
  | 'cancelled invitation'
  | 'machine'
  | "revoked machine's invitation"
  | 'pay'
  | 'removed file'

export interface Access {
  readonly name: AccessName
  /** Rejects unless the operator was told that the access has ended. */
  readonly end: (cluster: Cluster) => Promise<unknown>
  /** True if `end` edits a file, and takes effect at the next start. */
  readonly needsRestart?: boolean
  readonly works: (cluster: Cluster) => Promise<boolean>
}

export const login = { user: 'ana', password: 'the first password' }

async function isAccepted (server: Server, credentials: Parameters<Server['clientWith']>[0]): Promise<boolean> {
  try {
    await server.clientWith(credentials).version()
    return true
  } catch (error) {
    // 403 means that the credentials are valid for other routes.
    if (error instanceof ApiError && [401, 403].includes(error.code)) return error.code === 403
    throw error
  }
}

async function token (server: Server, name: AccessName, flags: string): Promise<Access> {
  const text = await server.must(`token create revoked ${flags}`)
  // This token stays, so that the file has a place for a flipped bit.
  await server.must(`token create kept ${flags} --expires 720h`)
  return {
    name,
    end: async ({ subject }) => await subject.must(`token revoke ${text.split('_')[1]}`),
    works: async ({ subject }) => await isAccepted(subject, { token: text })
  }
}

async function localToken ({ folder }: Server, name: 'admin.token' | 'invite.token'): Promise<Access> {
  const text = (await readFile(join(folder, name), 'utf8')).trim()
  return {
    name,
    needsRestart: true,
    end: async ({ subject }) => await rm(join(subject.folder, name)),
    works: async ({ subject }) => await isAccepted(subject, { token: text })
  }
}

const password: Access = {
  name: 'password',
  needsRestart: true,
  end: async (cluster) => await cluster.edit('service.json', (text) => text.replace(login.password, 'another one')),
  works: async ({ subject }) => await isAccepted(subject, login)
}

async function link ({ client }: Server, { cid }: StoredFile): Promise<Access> {
  const { id, urlPath } = await client.links.create({ cid: cid.toString() })
  const isServedBy = async (server: Server): Promise<boolean> => {
    const { url } = await server.client.json.request('GET', '/sharing') as { readonly url: string }
    return (await fetch(url + urlPath, { method: 'HEAD' })).status !== 404
  }
  return {
    name: 'link',
    end: async ({ subject }) => await subject.client.links.revoke(id),
    works: async ({ servers }) => (await Promise.all(servers.map(isServedBy))).includes(true)
  }
}

/** Uses an invitation with a new identity. Returns its peer ID, or undefined if it is refused. */
async function joinWith ({ peer }: Server, key: string): Promise<string | undefined> {
  const privateKey = await generateKeyPair('Ed25519')
  try {
    await redeem({ privateKey, transports: [tcp()] }, { key, addresses: peer.addresses().slice(0, 1), name: 'guest' })
    return peerIdFromPrivateKey(privateKey).toString()
  } catch (error) {
    if (error instanceof InvitationError && error.reason === 'refused') return undefined
    throw error
  }
}

async function invite ({ client }: Server): Promise<{ readonly id: string, readonly key: string }> {
  const body = { role: 'member', uses: 1000 } as const
  const { id, text = '' } = await clientOf(invitationsApi, client.json).invitationCreate({ body })
  return { id, key: decodeJoinLink(text, true)?.invitation?.key ?? '' }
}

const invitation = (name: AccessName, key: string, end: Access['end']): Access => ({
  name,
  end,
  works: async ({ subject }) => await joinWith(subject, key) !== undefined
})

/**
 * A machine that joins only after the older copy is made, so that only the newer copy ties it to its invitation, and
 * one that is already a member in the older copy.
 */
async function machines (server: Server): Promise<readonly Access[]> {
  const [first, second] = [await invite(server), await invite(server)]
  const id = await joinWith(server, first.key) ?? ''
  const revoke = async ({ subject }: Cluster, peer: string | undefined): Promise<unknown> =>
    await subject.must(`peers rm --revoke --yes --force ${peer}`)
  const mayConnectTo = async ({ client }: Server): Promise<boolean> => {
    const { mode, peers } = await clientOf(memberListApi, client.json).memberList()
    return mode !== 'closed' || peers.some((peer) => String(peer.id) === id && peer.access !== 'none')
  }
  return [
    invitation("revoked machine's invitation", second.key, async (cluster) => {
      const guest = await joinWith(cluster.subject, second.key)
      if (guest === undefined) throw new Error('the invitation was refused')
      await revoke(cluster, guest)
    }),
    {
      name: 'machine',
      end: async (cluster) => await revoke(cluster, id),
      works: async ({ servers }) => (await Promise.all(servers.map(mayConnectTo))).includes(true)
    }
  ]
}

export const rewardsOf = ({ client }: Server) => clientOf(rewardsApi, client.json)

/** The pay of an owner continues if the payer signs, and its ledger has the owner as admitted. */
async function pay (server: Server): Promise<Access> {
  const peer = peerIdFromPrivateKey(await generateKeyPair('Ed25519')).toString()
  await rewardsOf(server).rewardsAdmit({ peer, 'pay-to': 'test:owner' })
  return {
    name: 'pay',
    end: async ({ subject }) => await rewardsOf(subject).rewardsRemove({ peer }),
    works: async ({ subject }) => {
      const { owners, problems } = await rewardsOf(subject).rewards()
      return !problems.join().includes('signs nothing')
        && owners.some((owner) => owner.peer === peer && owner.state === 'admitted')
    }
  }
}

export function removal ({ cid }: StoredFile): Access {
  const isListedBy = async ({ peer }: Server): Promise<boolean> =>
    (await collect(peer.pins())).some((pin) => pin.cid.equals(cid))
  return {
    name: 'removed file',
    end: async ({ subject }) => await subject.client.unpin(cid),
    works: async ({ servers }) => (await Promise.all(servers.map(isListedBy))).includes(true)
  }
}

export async function grantAccess ({ subject, setup }: Cluster, linked: StoredFile): Promise<readonly Access[]> {
  const { id, key } = await invite(subject)
  return [
    await token(subject, 'token', '--scope read'),
    await token(subject, 'upload token', '--scope publish --max-bytes 1MB'),
    await localToken(subject, 'admin.token'),
    await localToken(subject, 'invite.token'),
    password,
    await link(subject, linked),
    invitation('cancelled invitation', key, async (cluster) => await cluster.subject.must(`invite --cancel ${id}`)),
    ...setup === 'raft' ? [] : await machines(subject),
    ...setup === 'rewards' ? [await pay(subject)] : []
  ]
}
