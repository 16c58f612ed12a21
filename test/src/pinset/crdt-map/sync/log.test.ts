import { expect, it, onTestFinished } from 'vitest'
import type { LogProgress } from '../../../../../src/model/log-progress.ts'
import { logProgress } from '../../../../../src/pinset/crdt-map/sync/log.ts'
import { ManualClock } from '../../../../contract/values.ts'

function startProgressLog () {
  const clock = new ManualClock()
  const abort = new AbortController()
  const lines: string[] = []
  const write = (level: string) => (message: string, ...values: unknown[]): void => {
    lines.push([level, message, ...values].join(' '))
  }
  const state = {
    heads: 1,
    height: 9,
    synced: 10,
    known: 10,
    queue: 0,
    wanted: 0,
    dirty: false
  } satisfies LogProgress
  const running = logProgress({
    clock,
    logger: { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') },
    progress: () => ({ ...state })
  }, abort.signal)
  onTestFinished(async () => {
    abort.abort()
    await running
  })
  return { clock, lines, state }
}

it('logs the progress of a long sync every few seconds, and its completion once', async () => {
  const { clock, lines, state } = startProgressLog()
  await clock.advance(20_000)
  state.known = 5010
  for (let tick = 0; tick < 5; tick++) {
    state.synced += 1000
    state.queue = 50
    await clock.advance(5_000)
  }
  await clock.advance(60_000)
  expect(lines).toEqual([
    'info synced 2010 of 5010 blocks, 200 blocks/s heads 1 queue 50 wanted 0',
    'info synced 3010 of 5010 blocks, 200 blocks/s heads 1 queue 50 wanted 0',
    'info synced 4010 of 5010 blocks, 200 blocks/s heads 1 queue 50 wanted 0',
    'info in sync: 5010 blocks in 20 s'
  ])
})

it('logs nothing while only a few blocks are missing, but warns once a minute if the sync stalls', async () => {
  const { clock, lines, state } = startProgressLog()
  for (let tick = 0; tick < 20; tick++) {
    state.synced += 5
    state.known = state.synced + 3
    await clock.advance(5_000)
  }
  expect(lines).toEqual([])
  await clock.advance(120_000)
  expect(lines).toEqual([
    'warn synced 110 of 113 blocks, 0 blocks/s: sync is stalled heads 1 queue 0 wanted 0',
    'warn synced 110 of 113 blocks, 0 blocks/s: sync is stalled heads 1 queue 0 wanted 0'
  ])
  state.synced = state.known
  await clock.advance(5_000)
  expect(lines.at(-1)).toMatch(/^info in sync: 113 blocks/)
})
