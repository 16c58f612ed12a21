/** Checks what retention removes while a name is too large for some of its holders. */
import { CID } from 'multiformats/cid'
import { expect, it, vi } from 'vitest'
import type { NameVersion, PublishOptions } from '../../../src/content/versions/names.ts'
import { defaultPinOptions } from '../../../src/model/pin/pin.ts'
import { each } from '../../contract/ipfs-connector.ts'
import { collect } from '../../contract/values.ts'
import { entriesOf, type Files, folder } from '../../src/content/versions/versions.ts'
import { gracePeriod } from './embedded-ipfs.ts'
import { minute, type Script, scripted } from './scripted.ts'
import { simulateContent } from './simulation.ts'
import type { Member } from './workloads/actions.ts'
import { namesOf, versionFile } from './workloads/names.ts'

const name = 'photos'
const retention = gracePeriod + 10 * minute
const twoCopies = { replicationFactorMin: 2, replicationFactorMax: 2 }

/** Returns a file of this many kB that shares no block with a file of another name. */
const file = (title: string, size: number): Files => ({ [title]: title.padEnd(size * 1000) })
const photos = { ...file('one', 20), ...file('two', 20), ...file('six', 20) }

const allowFewerCopies = (error: unknown): void => expect(error).toMatchObject({ errorCode: 'fewer_copies' })

/** Publishes a version, which may get fewer copies than it needs, and lets its holders fetch it. */
async function publish (script: Script, { peer }: Member, files: Files, options?: PublishOptions, target = name) {
  await script.run(namesOf(peer).publish(target, folder(files), { keep: 1, ...options }))
    .catch(allowFewerCopies)
  await script.wait(10_000)
  return (await namesOf(peer).get(target))?.current as NameVersion
}

const versionsOn = async ({ peer }: Member, target = name): Promise<readonly NameVersion[] | undefined> =>
  (await namesOf(peer).get(target))?.versions

const holds = async ({ ipfs }: Member, { cid }: NameVersion): Promise<boolean> =>
  (await ipfs.peer.context.tracker.status(CID.parse(cid))).status === 'pinned'

it.for([
  { title: 'everywhere', options: {} },
  { title: 'with two copies', options: twoCopies }
])('keeps only the newest version of a holder that a name has outgrown, $title', async ({ options }) => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    b.ipfs.blocks.capacity = 100_000
    await publish(script, a, file('one', 20), options)
    const spare = await publish(script, a, photos)
    await publish(script, a, { ...photos, ...file('film', 80) })
    const current = await publish(script, a, { ...photos, ...file('film', 81) })
    await script.wait(retention)
    await script.collectGarbage()
    expect(await versionsOn(a)).toEqual([current, spare])
    expect(script.copies(await versionFile(spare, photos))).toBe(2)

    const calls = [a, b].map(({ ipfs }) => vi.spyOn(ipfs.peer.context.rpc, 'call'))
    await script.wait(24 * gracePeriod)
    expect(calls.flatMap(({ mock }) => mock.calls).filter(([, method]) => method === 'PinTracker.Check')).toEqual([])
    expect(a.ipfs.peer.retentionProblem).toMatch(
      new RegExp(
        `1 of 2 copies, because it does not fit on ${b.name}\\. Add another machine, or .*storage-limit.*lower --keep with`
      )
    )
    b.ipfs.blocks.capacity = 200_000
    await script.wait(retention)
    expect([await versionsOn(a), await holds(b, current), a.ipfs.peer.retentionProblem])
      .toEqual([[current], true, undefined])
  })
})

it('names the option that frees space, and keeps the spare copy of a name with daily versions', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    b.ipfs.blocks.capacity = 100_000
    const spare = await publish(script, a, photos, { keepDaily: 1 })
    const current = await publish(script, a, file('film', 120))
    await script.wait(26 * gracePeriod)
    expect(await versionsOn(a)).toEqual([current, spare])
    expect(a.ipfs.peer.retentionProblem).toContain('lower --keep-daily or --keep with "pinswarm name set"')
  })
})

it('removes the version of a small holder once two machines have a newer one', async () => {
  await scripted({}, async (script, a, b, c) => {
    b.ipfs.blocks.capacity = 50_000
    c.ipfs.blocks.capacity = 100_000
    await publish(script, a, file('one', 20))
    const spare = await publish(script, a, photos)
    const current = await publish(script, a, { ...photos, ...file('film', 80) })
    await script.wait(retention)
    expect(await versionsOn(a)).toEqual([current, spare])
  })
})

it('keeps the versions that an offline holder may have', async () => {
  await scripted({}, async (script, a, b, c) => {
    b.ipfs.blocks.capacity = 10_000
    const spare = await publish(script, a, photos)
    await script.run(c.stop())
    await script.wait(2 * minute)
    const current = await publish(script, a, file('film', 80))
    await script.wait(25 * gracePeriod)
    expect(await versionsOn(a)).toEqual([current, spare])
    expect(a.ipfs.peer.retentionProblem).toContain(`unknown which versions are stored on ${c.name}`)
  })
})

it('keeps an earlier version if the newest one of the holder lacks a block', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    b.ipfs.blocks.capacity = 100_000
    const [earlier, damaged] = [await publish(script, a, file('ten', 20)), await publish(script, a, photos)]
    await publish(script, a, file('film', 120))
    await script.wait(gracePeriod - minute)
    const { blocks } = await versionFile(damaged, photos)
    for (const { ipfs } of [a, b]) {
      ipfs.blocks.restore(new Map([...ipfs.blocks.snapshot()].filter(([key]) => key !== blocks[0])))
    }
    await script.wait(retention)
    expect(await versionsOn(a)).toContainEqual(earlier)
  })
})

it.for<{ title: string, old: Files, other?: Files, isExchanged?: true, isMeasured?: false }>([
  { title: 'the current one then fits', old: photos, isExchanged: true },
  { title: 'other content takes the space', old: photos, other: file('song', 30) },
  { title: 'another pin has the same blocks', old: photos, other: photos },
  { title: 'its blocks repeat', old: { a: 'a'.repeat(30_000), b: 'a'.repeat(30_000) }, other: file('song', 30) },
  { title: 'another pin waits for the space', old: photos, other: file('song', 50) },
  { title: 'the holder cannot measure its space', old: photos, isMeasured: false }
])('exchanges the last version of a holder only if that is safe: $title', async (given) => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    b.ipfs.blocks.capacity = 100_000
    if (given.isMeasured === false) {
      vi.spyOn(b.ipfs.peer.context.connector, 'spaceWithout').mockRejectedValue(new Error('unsupported'))
    }
    const old = await publish(script, a, given.old)
    if (given.other !== undefined) {
      await script.run(collect(a.peer.add(each(entriesOf(given.other)), { pin: defaultPinOptions, cidVersion: 1 })))
        .catch(allowFewerCopies)
    }
    const current = await publish(script, a, file('film', 80))
    await script.wait(2 * retention)
    expect([await versionsOn(a), await holds(b, given.isExchanged ? current : old)])
      .toEqual([given.isExchanged ? [current] : [current, old], true])
  })
})

it('lets two names not count on the same free space', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    b.ipfs.blocks.capacity = 100_000
    for (const size of [40, 55]) {
      for (const side of ['left', 'right']) await publish(script, a, file(`${side} ${size}`, size), {}, side)
    }
    await script.wait(3 * retention)
    for (const side of ['left', 'right']) {
      const versions = await versionsOn(a, side) ?? []
      expect(await Promise.all(versions.map(async (version) => await holds(b, version)))).toContain(true)
    }
  })
})

it.for([1, 2, 3, 14])('keeps a spare version while a folder outgrows its holders (seed %i)', async (seed) => {
  const { failures, trace } = await simulateContent(seed, ['outgrown', 'gc', 'crash', 'partition'])
  expect(failures, trace.join('\n')).toEqual([])
})
