/** Uses the upload tokens and scoped tokens that a released version has issued. */
import { describe, expect, it, vi } from 'vitest'
import { collect } from '../../../contract/values.ts'
import { day, hour, lifetime, uploadText } from './manifest.ts'
import { clientOf, openArchive, startServer, versions } from './open.ts'

const exceeded = (limit: string): object => ({
  code: 403,
  errorCode: 'quota_exceeded',
  message: expect.stringContaining(limit) as string
})

describe.for(versions)('the tokens of version %s', (version) => {
  it("limit an upload token to its owner's names, its quota and its lifetime", async () => {
    const { at, time, tokens } = await openArchive(version)
    vi.setSystemTime(time + lifetime - hour)
    const { names } = clientOf(await startServer(at('manager')), tokens.upload)
    const own = await collect(names.list())
    expect(own.map(({ name }) => name)).toEqual(['users/ana/first'])
    for (const { current } of own) expect(await (await names.read(current)).text() === uploadText).toBe(true)
    await expect(names.publish('handbook', 'defaced')).rejects.toMatchObject({ code: 404 })

    // The stored file counts, so there is space for only one more.
    await names.publish('users/ana/second', uploadText)
    await expect(names.publish('users/ana/third', uploadText)).rejects.toMatchObject(exceeded('exceeds the quota'))

    vi.setSystemTime(time + lifetime)
    await expect(names.get('users/ana/first')).rejects.toMatchObject({ code: 401 })
  })

  it('keep the daily limit that an owner has used up until the next day', async () => {
    const { at, time, tokens } = await openArchive(version)
    const { names } = clientOf(await startServer(at('manager')), tokens.exhausted)
    await expect(names.publish('users/ben/file', uploadText)).rejects.toMatchObject(exceeded('daily limit'))
    vi.setSystemTime(time + day)
    await names.publish('users/ben/file', uploadText)
  })

  it('limit a scoped token to its scopes, its name prefix and its number of pins', async () => {
    const { at, tokens } = await openArchive(version)
    const client = clientOf(await startServer(at('manager')), tokens.scoped)
    const add = async (name: string): Promise<string> => {
      const added = await collect(client.add([{ kind: 'file', path: 'file', content: new Blob([name]) }], { name }))
      return String(added.at(-1)?.cid)
    }
    await expect(add('other/first')).rejects.toMatchObject({ code: 403, errorCode: 'forbidden' })
    const cid = await add('cai/first')
    expect(await client.pinGet(cid)).toMatchObject({ metadata: { owner: 'cai' } })
    await expect(add('cai/second')).rejects.toMatchObject(exceeded('limited to 1 pins'))
    await expect(client.unpin(cid)).rejects.toMatchObject({ code: 403, errorCode: 'forbidden' })
  })

  it('stay revoked', async () => {
    const { at, tokens } = await openArchive(version)
    const peer = await startServer(at('manager'))
    expect((await clientOf(peer).tokens.list()).map(({ owner }) => owner).sort()).toEqual(['ana', 'ben', 'cai'])
    for (const token of [tokens.revokedUpload, tokens.revokedScoped]) {
      await expect(collect(clientOf(peer, token).names.list())).rejects.toMatchObject({ code: 401 })
    }
  })
})
