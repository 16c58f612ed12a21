/** Opens the names that a released version has written. */
import { describe, expect, it, vi } from 'vitest'
import { collect } from '../../../contract/values.ts'
import { hour, retention } from './manifest.ts'
import { expectHandbook, openArchive, startServer, versions } from './open.ts'

describe.for(versions)('the names of version %s', (version) => {
  it('have all their versions, and the next one replaces them with the same settings', async () => {
    const archive = await openArchive(version)
    const peer = await startServer(archive.at('manager'))
    const { names } = peer
    expect((await collect(names.list())).map(({ name }) => name)).toEqual(['handbook', 'users/ana/first'])
    await expectHandbook(peer, archive)

    const { current, versions: earlier } = archive.handbook
    const { version: next } = await names.publish('handbook', 'fourth edition', { replaces: [current.cid] })
    expect(next).toMatchObject({ ...retention, seen: { [current.author]: current.number } })
    expect(await names.get('handbook')).toMatchObject({ current: next, conflicts: [], versions: [next, ...earlier] })
  })

  it('continue after the last number of a removed name, although the clock was set back', async () => {
    const { at, time, retired } = await openArchive(version)
    // A version's number is the current time, unless the stored last number is higher.
    vi.setSystemTime(time - hour)
    const { names } = await startServer(at('manager'))
    expect((await names.publish('retired', 'published again')).version.number).toBe(retired.number + 1)
  })
})
