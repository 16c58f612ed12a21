/** Opens the checksummed access files and the records of members that a released version has written. */
import { readFile, writeFile } from 'node:fs/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { decodeInvitations } from '../../../../node/invitations/invitations-file.ts'
import { openLevelStore } from '../../../../node/store/level-store.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import { collect } from '../../../contract/values.ts'
import { TestCluster } from '../../../src/cluster/test-cluster.ts'
import { day, quota } from './manifest.ts'
import { clientOf, openArchive, pinswarm, startServer, versionsSince050 } from './open.ts'

/** Changes the number in a JSON field, and leaves the file's checksum as it is. */
async function damage (path: string, field: string, value: number): Promise<void> {
  const text = await readFile(path, 'utf8')
  const damaged = text.replace(new RegExp(`("${field}": ?)${value}\\b`), (_, start: string) => `${start}${value + 1}`)
  expect(damaged).not.toBe(text)
  await writeFile(path, damaged)
}

describe.for(versionsSince050)('the records of version %s', (version) => {
  it('refuse the tokens and invitations of damaged files', async () => {
    const { at, tokens } = await openArchive(version)
    await damage(at('manager/tokens.json'), 'max_pins', 1)
    await damage(at(`manager/upload-tokens/${tokens.upload.slice('pwt_'.length).slice(0, 2)}.json`), 'max_bytes', quota)
    await damage(at('manager/invitations.json'), 'uses', 2)
    const peer = await startServer(at('manager'))
    for (const token of [tokens.scoped, tokens.upload]) {
      await expect(collect(clientOf(peer, token).names.list())).rejects.toMatchObject({ code: 401 })
    }
    expect(await pinswarm(at('manager'), 'invite', '--list')).not.toMatch(/member +1 of/)
  })

  it('list the revoked server beside the invitations', async () => {
    const { at } = await openArchive(version)
    const { id } = JSON.parse(await readFile(at('revoked/identity.json'), 'utf8')) as { readonly id: string }
    expect(decodeInvitations(await readFile(at('manager/invitations.json'), 'utf8')).revoked).toEqual([id])
  })

  // A server whose record lacks the time of its first ping counts as long known, and is never forgotten.
  it('let a server that was online only briefly be forgotten after a week', async () => {
    const { at, time } = await openArchive(version)
    const [stored, store] = [await openLevelStore(at('manager/leveldb')), new MemoryStore()]
    onTestFinished(() => stored.close())
    const records = (await collect(stored.entries(prefixRange('/member/')))).flat()
    await store.batch(records.map(([key, value]) => ({ type: 'put', key, value })))

    const cluster = new TestCluster()
    await cluster.clock.advance(time + 8 * day - cluster.clock.now())
    const { peer } = cluster.create({ components: { store } })
    const names = (): readonly string[] => (peer.members?.() ?? []).map(({ name }) => name)
    await peer.start()
    await cluster.until(() => expect(names()).toContain('member'))
    // The peer forgets no server until another one confirms its clock.
    await cluster.start([cluster.create()])
    await cluster.until(() => expect(names()).not.toContain('member'), 120_000)
  })
})
