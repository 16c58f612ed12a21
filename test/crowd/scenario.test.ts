/** A real server among 200 lightweight members. `npm run bench -- --crowd` runs the same steps at any size. */
import { beforeAll, describe, expect, it } from 'vitest'
import { runScenario, type ScenarioResult, type StepName } from './scenario.ts'
import type { StepCounts } from './steps.ts'

const size = 200
const dead = 10
const files = Math.floor(size / 3)

describe(`a community of ${size} members`, () => {
  let result: ScenarioResult
  beforeAll(async () => {
    result = await runScenario({ size, signal: AbortSignal.timeout(540_000) })
  }, 600_000)

  function countsOf (name: StepName): StepCounts {
    const step = result.steps.find((each) => each.name === name) ?? { failure: 'the step did not run' }
    if ('failure' in step) throw new Error(`${name}: ${step.failure}`)
    return step.counts
  }

  it('lists and admits every member', () => {
    expect(countsOf('the server lists the members')).toEqual({ listed: size })
    expect(countsOf('the members are admitted')).toEqual({ admitted: size })
  })

  it('stores files on the members, including those behind NAT', () => {
    expect(countsOf('files are added')).toEqual({ files, holders: 3 * files })
  })

  it('sees a newcomer, which lists the members and receives a file', () => {
    expect(countsOf('a newcomer is seen')).toEqual({})
    expect(countsOf('the newcomer lists the members')).toEqual({ listed: size })
    expect(countsOf('the newcomer receives a file')).toEqual({})
  })

  it('accepts uploads right after the members with the most free space have died', () => {
    expect(countsOf('members die')).toMatchObject({ dead })
    expect(countsOf('uploads succeed at once')).toEqual({ uploads: 8 })
  })

  it('repairs the files of the dead members', () => {
    expect(countsOf('the files are repaired')['files']).toBeGreaterThan(files)
  })

  it('pays the live holders, and no dead member', () => {
    const { holders, paidHolders, paidDead } = countsOf('an epoch is paid')
    expect(holders).toBeGreaterThanOrEqual(3 * files - dead)
    expect({ paidHolders, paidDead }).toEqual({ paidHolders: holders, paidDead: 0 })
  })

  it('lists the members again after a restart of the server', () => {
    expect(countsOf('the restarted server lists the members')).toEqual({ listed: size - dead })
  })

  it('prints its status and its peers', () => {
    expect(countsOf('pinswarm status')['lines']).toBeGreaterThan(0)
    expect(countsOf('pinswarm peers ls')).toMatchObject({ exitCode: 0 })
  })
})
