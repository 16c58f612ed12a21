/** Tests the rewards rules with complete peers in simulated time. */
import { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished } from 'vitest'
import { defaultSettings } from '../../../../src/content/versions/history.ts'
import { encodeRecord, versionBlocks } from '../../../../src/content/versions/record.ts'
import { recordKey, versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { ClaimIntake, claimsPerDay } from '../../../../src/features/rewards/claim-intake.ts'
import { signRecord } from '../../../../src/features/rewards/ledger/records.ts'
import type { Terms } from '../../../../src/features/rewards/policy.ts'
import type { Rewards } from '../../../../src/features/rewards/rewards.ts'
import { collect } from '../../../contract/values.ts'
import { MemoryCommunity } from '../../../src/features/rewards/in-memory.ts'
import { clusterName, contentOf, idOfKey, keyNamed, leavesOf } from '../../../src/features/rewards/values.ts'

const content = contentOf(leavesOf('content', 20))
const { size } = content
const pin = content.root.cid.toString()

/**
 * Creates a cluster with rewards enabled and one storage peer (`owner`), which stores the test content from epoch 0.
 */
async function open (terms: Partial<Terms> = {}) {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  await community.found({ slots: 8, ...terms })
  const owner = await community.admit('owner', { payTo: `eth:0x${'1'.repeat(40)}` })
  await community.pin(content, [owner])
  const paid = async (epoch: number, { id } = owner): Promise<number> =>
    Number((await community.closed(epoch)).lines.find(({ peer }) => peer === id)?.amountMicro ?? 0)
  return { community, owner, paid, payer: community.payer }
}

const problemsOf = async (rewards: Rewards): Promise<string> =>
  (await rewards.overview(new Map(), {})).problems.join('\n')

describe('paid bytes', { timeout: 60_000 }, () => {
  it('pays only once for content with two CIDs, and pays for at most `copies` replicas of a pin', async () => {
    const { community, owner, paid } = await open({ copies: 1 })
    const other = await community.admit('other')
    await community.pin({ ...content, root: { ...content.root, cid: CID.parse(pin).toV0() } }, [owner])
    await community.pin(contentOf(leavesOf('everywhere', 20)), [owner, other], true)
    expect([await paid(0), await paid(0, other)]).toEqual([size * 1.5, size / 2])
  })

  it('pays one version of a name, and the auditors agree', async () => {
    const { community, owner, paid } = await open()
    const sizes: number[] = []
    for (const number of [1, 2, 3]) {
      const folder = contentOf(leavesOf('folder', 10 + number))
      const fields = { number, content: folder.root.cid.toString(), size: folder.size }
      const version = { ...defaultSettings, ...fields, name: 'docs', author: 'a', seen: {}, request: '' }
      const text = encodeRecord(version)
      const { root, record } = versionBlocks(text, version)
      const whole = {
        root,
        leaves: [record, folder.root, ...folder.leaves],
        size: folder.size + root.bytes.length + text.length
      }
      await community.pin(whole, [owner], false, { name: `${versionPrefix}docs`, metadata: { [recordKey]: text } })
      sizes.push(whole.size)
    }
    expect(await paid(0) - size).toBe(sizes.at(-1))
    expect(await community.closed(0)).toMatchObject({ state: 'agreed' })
  })

  it('reports the bytes held and the bytes paid, with the reasons for a difference', async () => {
    const { community, owner } = await open({ rules: 2, slots: 2, slotSeconds: 32, copies: 1, poolMicro: size })
    const twin = await community.admit('twin', { payTo: `eth:0x${'1'.repeat(40)}` })
    const other = await community.admit('other')
    const everywhere = contentOf(leavesOf('everywhere', 20))
    await community.pin(content, [owner, twin])
    await community.pin(everywhere, [owner, twin, other], true)
    await community.runTo(1, 1)
    const { lines } = await other.rewards.reader.epoch(0)
    const [first, second, third] = [...[owner.id, twin.id].sort(), other.id].map((id) =>
      lines.find(({ peer }) => peer === id)
    )
    const shared = 'the 3 peers share the pay for 1 copy of each pin that is replicated everywhere'
    expect(first).toMatchObject({ heldBytes: 2 * size, why: `${shared}; the pool covers 60 % of the rate` })
    expect(second).toMatchObject({
      heldBytes: 2 * size,
      paidBytes: 0,
      why: expect.stringContaining('is paid once') as string
    })
    expect(third).toMatchObject({ heldBytes: size, bytes: Math.floor(size / 3) })
    // One byte earns one millionth.
    expect(lines.map(({ paidBytes }) => paidBytes)).toEqual(lines.map(({ amountMicro }) => Number(amountMicro)))
    expect((await other.rewards.reader.file(0, 'peers')).text).toContain(`,${size},${third?.paidBytes}\n`)
    expect((await other.rewards.overview(new Map(), {})).demand).toEqual({
      bytes: size + 2 * Math.floor(size / 3),
      otherPeers: 2,
      ownBytes: third?.bytes
    })
  })

  it('does not pay for pins younger than `minAgeSeconds`, or for pins that the peer reports as missing', async () => {
    const { community, owner, paid } = await open({ minAgeSeconds: 30 })
    expect(await paid(0)).toBe(size / 2)
    owner.connector.losePin(content.root.cid)
    owner.connector.fail('pin', new Error('no room'))
    expect((await community.closed(2)).lines).toMatchObject([{
      amountMicro: '0',
      missed: 0,
      why: 'no paid pins in 8 of 8 slots'
    }])
  })
})

describe('the policy', { timeout: 60_000 }, () => {
  it('applies a policy change from the next epoch', async () => {
    const { community, paid } = await open()
    await community.runTo(0, 4)
    community.terms = { ...community.terms, rateMicroPerTiB: 2 ** 41 }
    expect(await paid(0)).toBe(size)
    community.terms = { ...community.terms, unpaid: [pin] }
    expect([await paid(1), await paid(2)]).toEqual([2 * size, 0])
  })

  it('rejects a change to the epoch schedule (start, slots and slotSeconds)', async () => {
    const { community, payer } = await open()
    community.terms = { ...community.terms, slots: 9 }
    await community.clock.advance(5000)
    expect(await problemsOf(payer)).toMatch('rewards.json: start, slots and slotSeconds cannot be changed')
  })
})

describe('claims', { timeout: 60_000 }, () => {
  it("admits a peer that shares another's payout address only after that peer vouches for it", async () => {
    const { community, owner, payer } = await open()
    const next = await community.join('next', { payTo: `eth:0x${'1'.repeat(40)}` })
    await expect(payer.admit(next.id, undefined)).rejects.toThrow('has not submitted a claim')
    await community.runTo(2, 1)
    await expect(owner.rewards.admit(next.id, undefined)).rejects.toThrow('only the payer')
    await expect(payer.admit(next.id, undefined)).rejects.toThrow('rewards vouch')
    await owner.rewards.vouch(next.id, {})
    await payer.admit(next.id, undefined)
    expect([(await community.closed(2)).lines.length, (await community.closed(3)).lines.length]).toEqual([1, 2])
  })

  it('tells a peer if the payout format does not support its payout address', async () => {
    const { community } = await open({ adapter: 'merkle' })
    const { rewards } = await community.join('banked', { payTo: 'iban:DE89370400440532013000' })
    await community.runTo(2)
    expect(await problemsOf(rewards)).toMatch('cannot be paid by a Merkle distributor')
  })

  it('rejects claims that are outdated, sent by another peer, too frequent, or over the daily limit', async () => {
    const intake = new ClaimIntake((await open()).payer.context)
    const claim = async (name: string, seq: number, from = name): Promise<void> => {
      const key = await keyNamed(name)
      const { bytes } = await signRecord(key, clusterName, 'claim', { peer: idOfKey(key), operator: 'a:b', seq })
      await intake.take(bytes, idOfKey(await keyNamed(from)))
    }
    await claim('0', 5)
    await expect(claim('0', 4)).rejects.toThrow('a newer claim')
    await expect(claim('0', 6)).rejects.toThrow('only one claim per epoch')
    await expect(claim('1', 1, '0')).rejects.toThrow('submitted by the machine that signed it')
    for (let name = 1; name < claimsPerDay; name++) await claim(String(name), 1)
    await expect(claim('one more', 1)).rejects.toThrow('new claims per day has been reached')
  })
})

describe('the ledger', { timeout: 60_000 }, () => {
  it('ignores records from an unauthorized signer, and stores no records in the pinset', async () => {
    const { community, owner, payer } = await open()
    const { ledger } = owner.rewards.context
    await ledger.put(await ledger.sign('day', { epoch: 0, slots: 8, rows: {}, findings: [] }))
    await community.closed(1)
    expect((await payer.context.ledger.list('day', 0)).map(({ signer }) => signer)).toEqual(
      community.terms.auditors.toSorted()
    )
    expect(await collect(payer.context.consensus.log.pinset.pins())).toHaveLength(1)
  })

  it.each(['owner', 'payer'])('rebuilds the ledger when the %s peer restarts with an empty store', async (name) => {
    const { community } = await open()
    const before = await community.closed(0)
    const { rewards } = await community.join(name, { payTo: '' })
    await community.runTo(4)
    expect(await rewards.reader.epoch(0)).toEqual(before)
  })

  it('pays peers in full even if auditors restart or are partitioned', async () => {
    const { community, paid } = await open()
    await community.runTo(0, 3)
    await community.join('payer', { payTo: '', store: community.member('payer').store })
    community.network.partition(
      ...['second', 'third'].map((name) => [community.member(name).rewards.context.transport.peerId])
    )
    await community.runTo(0, 6)
    community.network.heal()
    expect(await paid(0)).toBe(size)
  })
})

describe('Merkle piece challenges', { timeout: 60_000 }, () => {
  it('challenges peers for Merkle pieces instead of bytes once two trusted peers have signed the Merkle root', async () => {
    const { community, owner, paid } = await open({ sliceMinBytes: 1 })
    const kinds = async (epoch: number): Promise<unknown> =>
      new Set(
        (await owner.rewards.reader.peer(owner.id, epoch, {})).audits.map(({ question }) => question.split(' ')[0])
      )
    await community.pin(content, [owner, community.member('second')])
    expect([await paid(0), await kinds(0)]).toEqual([size, new Set(['byte'])])
    await community.pin(content, [owner, community.member('second'), community.member('third')])
    expect([await paid(3), await kinds(3)]).toEqual([size, new Set(['piece'])])
    for (const { cid } of content.leaves) owner.connector.loseBlock(cid)
    expect([await paid(5), await kinds(5)]).toEqual([0, new Set(['piece'])])
  })

  it('discards a false Merkle root, and reports the connected peers that signed it', async () => {
    const { community, owner } = await open({ sliceMinBytes: 1 })
    const cheaters = [owner, community.member('second'), community.member('third')]
    // The cheating peers sign a Merkle tree built from zero-filled blocks, so that they can answer challenges without
    // storing the real content.
    await community.pin(
      { ...content, leaves: content.leaves.map(({ cid }) => ({ cid, bytes: new Uint8Array(4096) })) },
      cheaters
    )
    await community.runTo(0, 4)
    for (const block of content.leaves) owner.connector.addBlock(block)
    await community.member('third').stop()
    await community.join('payer', { payTo: '', store: community.member('payer').store })
    expect((await community.closed(0)).remarks.join('\n')).toMatch(
      new RegExp(`false slice root: ${pin}.*signed by ${cheaters[1]?.id}$`, 'm')
    )
  })
})
