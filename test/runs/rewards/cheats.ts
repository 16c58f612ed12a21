/** Runs each cheating strategy in its own simulated community, with the real auditor and ledger code. */
import type { Body } from '../../../src/features/rewards/ledger/records.ts'
import type { Report } from '../../../src/features/rewards/settle/report.ts'
import { type Member, type MemberSettings, MemoryCommunity } from '../../src/features/rewards/in-memory.ts'
import { type Content, contentOf, leavesOf } from '../../src/features/rewards/values.ts'
import { chanceSeen, expectedPay } from './law.ts'

export interface Cheat {
  readonly name: string
  /**
   * The predicted outcome. `seen` is the probability that the cheat is detected within one day, and `pay` is the
   * cheater's pay relative to an honest peer's.
   */
  readonly predicted: { readonly seen: number, readonly pay: number }
  readonly content?: Content
  readonly settings?: MemberSettings
  /**
   * The cheat counts as detected if the remarks of the rewards report contain this text. If omitted, any failed
   * challenge counts as detection.
   */
  readonly remark?: string
  readonly play?: (community: MemoryCommunity, cheater: Member) => Promise<unknown> | void
}

const usual = contentOf(leavesOf('usual'))
const repeated = contentOf(leavesOf('once', 1).flatMap((leaf) => Array.from({ length: 100 }, () => leaf)))
const [caught, unseen] = [{ seen: 1, pay: 0 }, { seen: 0, pay: 1 }]

/**
 * Returns the fraction of the content's bytes that is lost when `percent` percent of its leaf blocks are deleted. The
 * root block, which holds about 1% of the bytes, is never deleted.
 */
export const lostShare = (percent: number): number => percent * 4096 / usual.size

function lose ({ connector }: Member, percent: number): void {
  for (const { cid } of usual.leaves.slice(0, percent)) connector.loseBlock(cid)
}

export const losing = (percent: number): Cheat => ({
  name: `loses ${percent} %`,
  predicted: { seen: chanceSeen(lostShare(percent), 96), pay: expectedPay(lostShare(percent), 32) },
  play: (_, cheater) => lose(cheater, percent)
})

function lie ({ rewards: { context: { ledger } } }: Member, rows: Body<'day'>['rows']): void {
  const sign = ledger.sign.bind(ledger)
  ledger.sign = async (type, body) => await sign(type, type === 'day' ? { ...body, rows } : body)
}

const twin = (payTo: string): Cheat['play'] & {} => async (community, cheater) =>
  await community.pin(usual, [cheater, await community.admit('twin', { payTo, connector: cheater.connector })])

/** Allocates a second file to the cheater, who has lost its leaves. */
async function withLostFile (community: MemoryCommunity, cheater: Member): Promise<Content> {
  const lost = contentOf(leavesOf('declined'))
  await community.pin(lost, [cheater])
  for (const { cid } of lost.leaves) cheater.connector.loseBlock(cid)
  while (!await cheater.rewards.context.consensus.log.pinset.has(lost.root.cid)) await community.clock.advance(10)
  return lost
}

/** The cheater claims a lost file until a challenge fails. It then has the file moved, and accepts it again to hide that. */
export const decliningLate: Cheat = {
  name: 'declines a lost file when challenged',
  predicted: { seen: 1, pay: 1 },
  play: async (community, cheater) => {
    const [lost, { declined }] = [await withLostFile(community, cheater), cheater.rewards.standings]
    cheater.rewards.selfRepair.notice = () =>
      void declined.set(lost.root.cid, true, {})
        .then(async () => await community.pin(lost, [community.member('payer')]))
        .then(async () => await declined.set(lost.root.cid, false, {}))
  }
}

/** The strategies whose outcome is deterministic. */
export const cheats: readonly Cheat[] = [
  { name: 'honest', predicted: unseen },
  { name: 'honest Go peer', predicted: unseen, settings: { kubo: 'cheater' } },
  { name: 'stores nothing', predicted: caught, play: (_, cheater) => lose(cheater, 100) },
  { name: 'is offline', predicted: caught, play: async (_, cheater) => await cheater.stop() },
  {
    name: 'ignores challenges',
    predicted: caught,
    play: ({ clock }, { connector }) => connector.before('blockGet', async (cid, options) => {
      if (!usual.root.cid.equals(cid)) await clock.sleep(Infinity, options)
    })
  },
  {
    name: 'answers late',
    // The predicted pay is above zero because a few challenges pass: those for the root block or for a block that was
    // just fetched.
    predicted: { seen: 1, pay: 0.02 },
    play: ({ clock }, { connector }) => {
      const ordered = new Set<string>()
      connector.before('blockGet', async (cid, options) => {
        if (usual.root.cid.equals(cid) || ordered.delete(String(cid))) return
        ordered.add(String(cid))
        await clock.sleep(1500, options)
      })
    }
  },
  {
    name: 'fetches on demand (succeeds)',
    predicted: unseen,
    play: ({ clock }, cheater) => cheater.connector.before('blockGet', async (wanted, options) => {
      await clock.sleep(200, options)
      lose(cheater, 100)
      for (const block of usual.leaves) if (block.cid.equals(wanted)) cheater.connector.addBlock(block)
    })
  },
  {
    name: 'declines a second file, which it has lost',
    predicted: unseen,
    play: async (community, cheater) => {
      const lost = await withLostFile(community, cheater)
      await cheater.rewards.standings.declined.set(lost.root.cid, true, {})
    }
  },
  { name: 'two identities, one disk, one address', predicted: unseen, play: twin('test:cheater') },
  { name: 'two identities, two addresses (succeeds)', predicted: { seen: 0, pay: 2 }, play: twin('test:twin') },
  {
    name: "announces another peer's kubo",
    predicted: caught,
    settings: { kubo: 'other' },
    play: async (community, cheater) =>
      await community.pin(usual, [cheater, await community.join('other', { kubo: 'other' })])
  },
  {
    name: 'inflates sizes 1,000 times',
    predicted: caught,
    content: contentOf(usual.leaves, 1000),
    remark: 'false size'
  },
  {
    name: 'repeats content (paid until unlisted)',
    predicted: { seen: 1, pay: usual.size / repeated.size },
    content: repeated,
    remark: 'repeated content'
  },
  {
    name: 'a friend pins for it (succeeds)',
    predicted: { seen: 1, pay: 2 },
    remark: `large new pin: ${contentOf(leavesOf('junk')).root.cid.toString()}`,
    play: async (community, cheater) => await community.pin(contentOf(leavesOf('junk')), [cheater])
  },
  {
    name: 'an auditor reports false misses',
    predicted: { seen: 1, pay: 1 },
    play: (community, { id }) => lie(community.member('second'), { [id]: [0, 32, 32, 0, 0] })
  },
  {
    name: 'an auditor hides its misses',
    predicted: caught,
    play: (community, cheater) => {
      lose(cheater, 100)
      lie(community.member('second'), { [cheater.id]: [32 * usual.size, 32, 0, 0, 0] })
    }
  },
  {
    name: "the payer omits an auditor's summary",
    predicted: { seen: 1, pay: 1 },
    remark: 'refused to sign: The result omits the audits',
    play: (community) => {
      const { ledger } = community.payer.context
      const list = ledger.list.bind(ledger)
      ledger.list = async (type, subject) =>
        (await list(type, subject)).filter(({ signer }) => type !== 'day' || signer !== community.member('third').id)
    }
  },
  { name: 'its clock is a year ahead', predicted: unseen, settings: { skew: 365 * 86_400_000 } },
  {
    name: "an auditor's clock is half a day behind",
    predicted: { seen: 1, pay: 1 },
    remark: 'wrote no audit summary',
    play: async (community) => await community.join('third', { payTo: '', skew: -128_000 })
  }
]

export interface Measured {
  /** Number of days on which the cheat was detected. */
  seen: number
  /** The cheater's average pay, relative to the pay of an honest peer. */
  pay: number
  asked: number
  missed: number
}

export async function measure (
  { content = usual, settings, remark, play }: Cheat,
  days: number,
  seed: number
): Promise<Measured> {
  const community = new MemoryCommunity(seed)
  try {
    await community.found()
    const cheater = await community.admit('cheater', settings)
    await community.pin(content, [cheater])
    // A cheater does not repair its store when it fails an audit.
    cheater.rewards.selfRepair.notice = () => {}
    await play?.(community, cheater)
    const measured = { seen: 0, pay: 0, asked: 0, missed: 0 }
    for (let epoch = 0; epoch < days; epoch++) {
      const { lines, remarks, state } = await community.closed(epoch)
      if (state !== 'agreed') {
        throw new Error(`epoch ${epoch} is ${state}: ${[...remarks, ...community.lines].join('\n')}`)
      }
      const report = JSON.parse((await community.payer.reader.file(epoch, 'report')).text) as Report
      const rows = report.days.flatMap((day) => day.rows[cheater.id] ?? [])
      measured.seen += Number(
        remark === undefined
          ? lines.some(({ missed, late, absent }) => missed + late + absent > 0)
            || remarks.join().includes(`missed challenges for ${cheater.id}`)
          : remarks.join().includes(remark)
      )
      for (const { amountMicro } of lines) measured.pay += Number(amountMicro) / content.size / days
      for (const { asked, missed } of rows) {
        measured.asked += asked
        measured.missed += missed
      }
    }
    return measured
  } finally {
    await community.stop()
  }
}
