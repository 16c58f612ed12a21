/** Tests the restore of a payer that is the only writer, with complete peers in simulated time. */
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { markFirstStart, payerFiles } from '../../../../node/features/rewards/payer-files.ts'
import type { Folder } from '../../../../node/folder/folder.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { readTerms } from '../../../../src/features/rewards/policy.ts'
import { collect } from '../../../contract/values.ts'
import { copyOf } from '../../../doubles/copy-store.ts'
import { type MemberSettings, MemoryCommunity } from '../../../src/features/rewards/in-memory.ts'
import { contentOf, idOfKey, keyNamed, leavesOf } from '../../../src/features/rewards/values.ts'

const content = contentOf(leavesOf('content', 4))
/** Longer than gossipsub caches a message. */
const gossipTime = 110_000
const waiting = 'the payer signs nothing until it has checked that its ledger is complete'

async function open (ownerSettings: MemberSettings = {}) {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  await community.found({ slots: 4, auditors: [idOfKey(await keyNamed('payer'))] })
  for (const name of ['second', 'third']) await community.member(name).stop()
  const owner = await community.admit('owner', ownerSettings)
  await community.pin(content, [owner])
  const problems = async (): Promise<string> => (await community.payer.overview(new Map(), {})).problems.join('\n')
  /** Advances the clock until the check passes. Verifying a signature may take real time. */
  const until = async (check: () => Promise<void>): Promise<void> =>
    await vi.waitFor(async () => {
      await community.clock.advance(500)
      await check()
    }, { interval: 1, timeout: 30_000 })
  return {
    community,
    owner,
    problems,
    until,
    startPayer: async (settings: MemberSettings = {}) => await community.join('payer', { payTo: '', ...settings }),
    resumed: async () => await until(async () => expect(await problems()).not.toContain(waiting)),
    count: async (type: 'policy' | 'close' | 'day', subject?: number) =>
      (await community.payer.context.ledger.list(type, subject)).length
  }
}

describe('a restored payer', { timeout: 60_000 }, () => {
  it.each(['no store', 'an older backup'])(
    'with %s waits for a member, and then continues the ledger',
    async (from) => {
      const { community, owner, problems, startPayer, resumed, count } = await open()
      // In this backup, epoch 0 has enough audits to be closed, but not all of them.
      await community.runTo(0, 3)
      const oldTerms = community.terms
      const backup = from === 'no store' ? new MemoryStore() : await copyOf(community.member('payer').store)
      const newTerms = community.terms = { ...oldTerms, rateMicroPerTiB: 2 ** 41 }
      await community.pin(contentOf(leavesOf('later', 4)), [owner])
      const paid = await community.closed(0)
      expect(paid.state).toBe('agreed')
      await community.member('payer').stop()
      await owner.stop()

      community.terms = oldTerms
      await startPayer({ store: backup })
      await community.clock.advance(gossipTime)
      expect(await problems()).toMatch(/it has not reached .* run `pinswarm rewards resume`/)
      expect(community.lines.join('\n')).toContain(`payer: ${waiting}`)
      expect([await count('close'), await count('day')]).toEqual([0, 0])
      await expect(community.payer.context.ledger.sign('vouch', { peer: owner.id, operator: 'a:b' })).rejects
        .toThrow(waiting)

      await community.join('owner', { store: owner.store, connector: owner.connector })
      await resumed()
      const next = await community.closed(community.epoch + 1)
      expect(await community.payer.reader.epoch(0)).toEqual(paid)
      expect([await count('close', 0), await count('day', 0), await count('policy')]).toEqual([1, 1, 2])
      expect(community.terms).toEqual(newTerms)
      expect(await collect(community.payer.context.consensus.log.pinset.pins())).toHaveLength(2)
      expect(next.lines).toMatchObject([{ amountMicro: String(4 * content.size) }])

      community.terms = oldTerms
      await community.clock.advance(5000)
      expect(await count('policy')).toBe(3)
    }
  )

  it('does not accept the confirmation of a peer that is not admitted, but can be told to resume', async () => {
    const { community, owner, problems, startPayer } = await open()
    await community.clock.advance(5000)
    await owner.stop()
    const stranger = await community.join('stranger')
    await startPayer({ store: community.member('payer').store })
    await community.clock.advance(30_000)
    expect(await problems()).toContain('it has not reached an admitted member or an auditor')
    await expect(community.payer.admit(stranger.id, 'test:stranger')).rejects.toThrow(waiting)
    expect(() => stranger.rewards.resume()).toThrow('only the payer')
    expect([community.payer.resume(), community.payer.resume()]).toEqual([{ wasWaiting: true }, { wasWaiting: false }])
    await community.payer.admit(stranger.id, 'test:stranger')
  })

  it('without a ledger gives its members time to connect if a newcomer is first', async () => {
    const { community, owner, problems, startPayer, resumed, count } = await open()
    await owner.stop()
    await community.member('payer').stop()
    await community.join('newcomer')
    await startPayer()
    await community.clock.advance(80_000)
    expect([await problems(), await count('policy')]).toEqual([
      expect.stringContaining('no machine has sent a ledger'),
      0
    ])
    await resumed()
  })

  it('keeps waiting if a member has newer records but no announcement of them', async () => {
    const { community, owner, problems, startPayer, until } = await open()
    await community.clock.advance(5000)
    await community.member('payer').stop()
    await owner.stop()
    const keys = (await collect(owner.store.keys({}))).flat().filter((key) => key.endsWith('/announcements'))
    await owner.store.batch(keys.map((key) => ({ type: 'del', key })))
    await community.join('owner', { store: owner.store })
    await startPayer()
    await until(async () => expect(await problems()).toContain('no signed announcement'))
  })

  it('does not close an epoch that has payout files, even after `resume`', async () => {
    const { community, problems, startPayer, count } = await open()
    await community.runTo(0, 3)
    await startPayer({ store: community.member('payer').store, files: { isSaved: async (epoch) => epoch === 0 } })
    community.payer.resume()
    await community.runTo(2)
    expect(await count('close', 0)).toBe(0)
    expect(await problems()).toContain('epoch 0 has payout files, but this ledger lacks its agreed result')
  })
})

describe('a restarted payer', { timeout: 60_000 }, () => {
  it.each(['this release', 'an earlier release'])('signs terms that were edited after %s stopped', async (release) => {
    const { community, startPayer, resumed, count } = await open()
    const { store, stop, id } = community.member('payer')
    await stop()
    if (release !== 'this release') await store.batch([{ type: 'del', key: `/rewards/terms/${id}` }])
    community.terms = { ...community.terms, copies: 5 }
    await startPayer({ store })
    await resumed()
    await community.clock.advance(5000)
    expect([await count('policy'), community.payer.context.ledger.policy?.copies]).toEqual([2, 5])
  })

  it('continues after `closeAfterMs` if it reaches only Go peers', async () => {
    const { community, problems, startPayer } = await open({ kubo: 'owner' })
    await startPayer({ store: community.member('payer').store })
    await community.clock.advance(community.terms.closeAfterMs - 1000)
    expect(await problems()).toContain('run Go or an older release, so it waits for others until')
    await community.clock.advance(2000)
    expect(await problems()).toBe('')
  })
})

describe("the payer's files", () => {
  async function openFiles () {
    const path = await mkdtemp(join(tmpdir(), 'pinswarm-payer-'))
    onTestFinished(async () => await rm(path, { recursive: true }))
    const folder = { at: (name: string) => join(path, name) } as Folder
    const payer = idOfKey(await keyNamed('payer'))
    return { folder, payer, files: payerFiles(folder, payer) }
  }

  it('keep a copy of the terms that they replace', async () => {
    const { folder, payer, files } = await openFiles()
    const terms = readTerms({ unit: 'EUR', rateMicroPerTiB: 1, poolMicro: 2, start: 3 }, payer)
    expect([await files.hasTerms(), await files.replaceTerms(terms)]).toEqual([false, undefined])
    const before = await readFile(folder.at('rewards.json'), 'utf8')
    const copy = await files.replaceTerms({ ...terms, copies: 9 })
    expect(await readFile(folder.at(copy ?? ''), 'utf8')).toBe(before)
    expect(await files.readTerms()).toEqual({ ...terms, copies: 9 })
  })

  it('mark the first start, unless the marker is a later copy', async () => {
    const { folder, files } = await openFiles()
    await markFirstStart(folder)
    expect(await files.isFirstStart()).toBe(true)
    await files.endFirstStart()
    expect(await files.isFirstStart()).toBe(false)
    await writeFile(folder.at('rewards-first-start'), new Date(Date.now() - 60_000).toISOString())
    const { birthtimeMs } = await stat(folder.at('rewards-first-start'))
    // Some file systems do not record when a file was created.
    expect(await files.isFirstStart()).toBe(birthtimeMs === 0)
  })
})
