/** Tests `invite` and `join` with invitation keys, against a real daemon. */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { runStart } from '../../../../node/commands/service/start-program.ts'
import { folderAt, inspectFolder } from '../../../../node/folder/folder.ts'
import { loadMemberList } from '../../../../node/folder/member-list.ts'
import { decodeJoinLink } from '../../../../src/network/join/join-link.ts'
import { createPeerProcess } from '../../../processes.ts'
import { decodeJoinLink as decodeAsReleased } from '../../../src/network/join/decoder-0.3.0.ts'
import { runInProcess } from '../run-in-process.ts'

const secret = 'cd'.repeat(32)

/** Starts the manager of an open cluster. */
async function startManager () {
  const peer = await createPeerProcess({ name: 'first', secret, ipfs: 'helia' })
  const home = await mkdtemp(join(tmpdir(), 'pinswarm-invited-'))
  onTestFinished(async () => {
    await peer.stop('SIGKILL')
    await peer.remove()
    await rm(home, { recursive: true })
  })
  await peer.start()
  const headers = { Authorization: `Bearer ${(await readFile(join(peer.folder, 'admin.token'), 'utf8')).trim()}` }
  const post = async (path: string, body = {}): Promise<void> => {
    const response = await fetch(peer.base + path, { method: 'POST', headers, body: JSON.stringify(body) })
    expect(response.status, await response.text()).toBe(200)
  }
  await post('/members/key')
  const env = { IPFS_CLUSTER_PATH: peer.folder }
  return {
    peer,
    home,
    post,
    invite: async (...args: string[]) => await runInProcess(runStart, ['invite', ...args], { env }),
    onTerminal: async (program: typeof runStart) =>
      await runInProcess(
        async (args, streams) => await program(args, { ...streams, outIsTerminal: true }),
        ['invite'],
        { env }
      ),
    joinAs: async (name: string, { stdout }: { readonly stdout: string }) =>
      await runInProcess(runService, ['join', '--yes', '-'], {
        env: {
          IPFS_CLUSTER_PATH: join(home, name),
          CLUSTER_PEERNAME: name,
          CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0'
        },
        stdin: stdout
      })
  }
}

async function membershipIn (path: string) {
  const folder = folderAt(path)
  const { cluster } = (await inspectFolder(folder, {})).config
  const list = await loadMemberList(folder, cluster.memberListKey)
  return {
    secret: cluster.secret,
    key: list.key,
    peers: list.peers().map(({ name, value }) => `${name} ${value}`).sort()
  }
}

const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) as string })

it('admits one machine, also across crashes of the issuer, and changes no setting on failure', async () => {
  const { peer, home, invite, joinAs } = await startManager()
  const invitation = await invite('--uses', '1')
  expect(decodeJoinLink(invitation.stdout, true)?.secret).toBeUndefined()
  await peer.stop('SIGKILL')
  expect(await joinAs('b', invitation)).toMatchObject(failure('cannot reach'))
  expect(await readdir(join(home, 'b'))).toEqual(['identity.json'])

  await peer.start()
  expect(await joinAs('b', invitation)).toMatchObject({ code: 0 })
  await peer.stop('SIGKILL')
  const membership = await membershipIn(join(home, 'b'))
  expect(membership).toEqual({ ...await membershipIn(peer.folder), peers: ['b member', 'first manager'] })
  const repeated = await joinAs('b', invitation)
  expect([repeated.code, repeated.stderr]).toEqual([0, expect.stringContaining('Nothing was changed')])

  await peer.start()
  expect(await joinAs('c', invitation)).toMatchObject(failure('already been used'))
  expect((await invite('--list')).stdout).toMatch(/member +1 of 1/)
})

it('replaces the key of the member list, and nothing else, when a machine joins again', async () => {
  const { peer, home, invite, joinAs, post } = await startManager()
  await joinAs('b', await invite('--uses', '1'))
  const files = async (): Promise<string> =>
    (await Promise.all(
      ['identity.json', 'service.json'].map(async (name) => await readFile(join(home, 'b', name), 'utf8'))
    )).join()
  const [before, { key: oldKey = '' }] = [await files(), await membershipIn(peer.folder)]
  await post('/members/key')

  const cancelled = await invite('--expires', '1h')
  expect(await invite('--cancel', cancelled.stdout.split(' ')[1] ?? '')).toMatchObject({ code: 0 })
  expect(await joinAs('b', cancelled)).toMatchObject(failure('expired or was cancelled'))
  expect(await files()).toBe(before)

  expect((await joinAs('b', await invite('--uses', '1'))).stderr).toContain(`cluster.member_list_key: ${oldKey} ->`)
  const current = await membershipIn(peer.folder)
  expect(await membershipIn(join(home, 'b'))).toEqual(current)
  expect(await files()).toBe(before.replace(oldKey, current.key ?? ''))
})

it('gives scripts an invitation that earlier releases accept, unless the cluster is closed', async () => {
  const { peer, invite, onTerminal, post } = await startManager()
  const { key } = await membershipIn(peer.folder)
  for (const { stdout } of [await invite('--with-secret'), await onTerminal(runService)]) {
    expect(decodeAsReleased(stdout, true)).toMatchObject({ secret })
    expect(decodeJoinLink(stdout, true)).toMatchObject({ memberListKey: key })
  }
  const { stdout } = await onTerminal(runStart)
  expect(() => decodeAsReleased(stdout, true)).toThrow('unsupported join link version')

  await post('/members/mode', { mode: 'closed' })
  expect(await invite('--with-secret')).toMatchObject(failure('this cluster is closed'))
  expect(await invite()).toMatchObject({ code: 0, stdout: expect.stringContaining('pinswarm join') })
  expect((await fetch(`${peer.base}/invite`)).status).toBe(409)
  expect((await onTerminal(runStart)).stdout).toMatch(/pinswarm join eyJ2Ijoz.*#join=eyJ2Ijoz/s)
})

it('allows a public invitation only while strangers can connect but not write', async () => {
  const { peer, invite, joinAs, post } = await startManager()
  expect(await invite('--public')).toMatchObject(failure('would let anyone remove'))
  await post('/members/mode', { mode: 'restricted' })
  const invitation = await invite('--public')
  expect(invitation.stderr).toMatch(/can read all files.*strangers/s)
  for (const name of ['b', 'c']) expect(await joinAs(name, invitation)).toMatchObject({ code: 0 })
  expect((await membershipIn(peer.folder)).peers).toEqual(['first manager'])
  await joinAs('b', await invite('--uses', '1', '--role', 'reader'))
  expect((await joinAs('b', await invite('--uses', '1'))).stderr).toContain('is listed as a reader')

  await post('/members/mode', { mode: 'closed' })
  expect(await joinAs('d', invitation)).toMatchObject(failure('can no longer admit'))
  await rm(join(peer.folder, 'manager.key'))
  expect(await invite('--uses', '1')).toMatchObject(failure('only a manager'))
})

it('rejects callers without a token, and invalid options', async () => {
  const { peer, invite } = await startManager()
  for (const [method, path] of [['GET', ''], ['POST', ''], ['DELETE', '/1']] as const) {
    expect((await fetch(`${peer.base}/invitations${path}`, { method })).status).toBe(403)
  }
  for (const [args, text] of Object.entries({
    '--uses 0': 'from 1 to 1000',
    '--uses many': 'whole number',
    '--expires 0s': 'between 1s and 365d',
    '--expires soon': 'expires:',
    '--public --role member': 'is for readers',
    '--uses 2 --no-secret': 'Omit --no-secret',
    '--list --uses 2': 'cannot be combined',
    '--cancel 1': 'no such invitation'
  })) expect(await invite(...args.split(' ')), args).toMatchObject(failure(text))
  expect(await invite('--list')).toMatchObject({ code: 0, stdout: '' })
})
