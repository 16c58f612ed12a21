/**
 * Benchmarks in a real Chromium: `npm run bench -- --browser [--rounds 3] [--only member,pins,content,tabs,scroll,size] [--profile FOLDER]`.
 * Each peer is a separate process and each tab has a separate profile. All traffic uses loopback.
 */
import { mkdir } from 'node:fs/promises'
import { benchContent, benchTabs } from './content.ts'
import { Figures } from './figures.ts'
import { benchMember } from './member.ts'
import { benchPins } from './pins.ts'
import { bundleSizes } from './size.ts'
import { withHarness } from './tabs.ts'

export interface BrowserBenchOptions {
  readonly rounds: number
  /** Names of the benchmarks to run. Empty runs all. */
  readonly only: readonly string[]
  /** Sizes of the pinset, ascending. */
  readonly pins: readonly number[]
  /** Output folder for CPU profiles of the tabs. */
  readonly profile?: string | undefined
}

/** Runs the browser benchmarks and returns the lines to print. */
export async function benchBrowser ({ rounds, only, pins, profile }: BrowserBenchOptions): Promise<readonly string[]> {
  const figures = new Figures()
  const wants = (name: string): boolean => only.length === 0 || only.includes(name)
  if (profile !== undefined) await mkdir(profile, { recursive: true })
  if (wants('size')) {
    const { peer, dashboard } = await bundleSizes()
    figures.note('peer bundle size, kB gzipped', peer / 1000)
    figures.note('dashboard bundle size without the peer, kB gzipped', dashboard / 1000)
  }
  // Do not minify when profiling, so that function names match the sources.
  await withHarness(profile === undefined, async (stage) => {
    if (wants('member')) await benchMember(stage, figures, rounds)
    if (wants('content')) await benchContent(stage, figures, 100, rounds, profile)
    if (wants('tabs')) await benchTabs(stage, figures, 50, rounds, profile)
    if (wants('pins') || wants('scroll')) {
      await benchPins(
        stage,
        figures,
        pins.map((count) => ({
          pins: count,
          rounds: !wants('pins') ? 0 : count > 20_000 ? 1 : rounds
        })),
        { profile, scroll: wants('scroll') }
      )
    }
  })
  return figures.lines()
}
