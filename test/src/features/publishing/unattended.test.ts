import { describe, expect, it } from 'vitest'
import type { AddEntry } from '../../../../src/content/adder/adder.ts'
import type { Names, NameSource, PublishOptions } from '../../../../src/content/versions/names.ts'
import { EditingCluster, factors } from '../editing/editing-cluster.ts'

/** Returns a folder with one file. `meanwhile` runs during its upload. */
function folder (text: string, meanwhile?: () => Promise<unknown>): NameSource {
  async function* content (): AsyncGenerator<Uint8Array> {
    await meanwhile?.()
    yield new TextEncoder().encode(text)
  }
  return { kind: 'folder', entries: [{ kind: 'file', path: 'a', content: content() } satisfies AddEntry] }
}

/** Starts servers of which the first runs the job, and publishes `docs`. */
async function servers (count: number, options: PublishOptions = {}) {
  const cluster = await EditingCluster.of(...Array.from({ length: count }, () => factors(1)))
  function namesOf (index: number): Names {
    const { names } = cluster.at(index).peer
    if (names === undefined) throw new Error('the peer has no names')
    return names
  }
  const [laptop, home] = [namesOf(0), namesOf(count - 1)]
  await cluster.run(laptop.publish('docs', folder('one'), options))
  await cluster.until(async () => expect(await home.get('docs')).toBeDefined())
  const job = async (source = folder('two')) =>
    await cluster.run(laptop.publish('docs', source, { ...options, unattended: true }))
  async function isolate (): Promise<void> {
    const [first, ...others] = cluster.members.map(({ id }) => id)
    cluster.network.partition(first === undefined ? [] : [first], others)
    await cluster.run(cluster.clock.sleep(100_000))
  }
  async function reconnect (): Promise<void> {
    cluster.network.heal()
    await cluster.run(cluster.network.connectAll())
  }
  return { cluster, laptop, home, job, isolate, reconnect }
}

describe('an unattended publish', () => {
  it.each([1, 2])('updates a shared name with %i servers', async (count) => {
    const { job } = await servers(count, { share: true })
    expect(await job()).toMatchObject({ changed: true, version: { shared: true } })
  })

  it('does not undo a removal during its upload', async () => {
    const { laptop, job } = await servers(1)
    await expect(job(folder('two', async () => await laptop.remove('docs')))).rejects.toThrow('never creates a name')
    expect(await laptop.get('docs')).toBeUndefined()
  })

  it('says how to continue if the name has been shared since', async () => {
    const { laptop, job } = await servers(1)
    await laptop.publish('docs', folder('shared'), { share: true })
    await expect(job()).rejects.toThrow('publish with --share and --every')
  })

  it('does not undo an unshare before or during its upload', async () => {
    const { laptop, job } = await servers(1, { share: true })
    await expect(job(folder('two', async () => await laptop.unshare('docs')))).rejects.toThrow('never shares a name')
    await expect(job()).rejects.toThrow('never shares a name')
    expect((await laptop.get('docs'))?.versions).toMatchObject([{ shared: false }])
  })

  it.each(['unshare', 'remove'] as const)(
    'is private once its server has the %s that it has missed',
    async (method) => {
      const { cluster, laptop, home, job, isolate, reconnect } = await servers(3, { share: true })
      await isolate()
      await cluster.run(home[method]('docs'))
      const { version } = await job()
      await reconnect()
      for (const names of [laptop, home]) {
        await cluster.until(async () =>
          expect((await names.get('docs'))?.current).toEqual({ ...version, shared: false })
        )
      }
      await expect(job()).rejects.toThrow('never shares a name')
      await cluster.run(laptop.publish('docs', folder('by hand'), { share: true }))
      await cluster.until(async () => expect((await home.get('docs'))?.current.shared).toBe(true))
    }
  )

  it('does not undo an unshare that two servers have confirmed in another partition', async () => {
    const { cluster, laptop, home, job, reconnect } = await servers(4, { share: true })
    const ids = cluster.members.map(({ id }) => id)
    cluster.network.partition(ids.slice(0, 2), ids.slice(2))
    await cluster.run(cluster.clock.sleep(100_000))
    await cluster.run(home.unshare('docs'))
    expect(await job()).toMatchObject({ changed: true })
    await reconnect()
    await cluster.until(async () => expect((await laptop.get('docs'))?.current.shared).toBe(false))
  })

  it.each([true, false])('goes on while the other server is away (shared: %s)', async (share) => {
    const { job, isolate } = await servers(2, { share })
    await isolate()
    expect(await job()).toMatchObject({ changed: true, version: { shared: share } })
  })
})
