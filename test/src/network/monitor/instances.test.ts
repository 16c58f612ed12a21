import { expect, it } from 'vitest'
import { Instances } from '../../../../src/network/monitor/instances.ts'
import { testPeer } from '../../../contract/values.ts'

const [one, two] = [testPeer(1), testPeer(2)]
const second = 1000

/** Records pings under one peer ID. Each entry has the time in seconds and the ID of the sending process. */
function recordPings (instances: Instances, pings: ReadonlyArray<readonly [at: number, instance: string]>): void {
  for (const [at, instance] of pings) instances.record(one, instance, at * second)
}

it('detects two processes that keep pinging under one identity', () => {
  const instances = new Instances()
  recordPings(instances, [[0, 'a'], [15, 'a'], [20, 'b'], [30, 'a']])
  expect(instances.doubled(30 * second)).toEqual([])
  recordPings(instances, [[35, 'b'], [45, 'a']])
  expect(instances.doubled(45 * second).map(String)).toEqual([one.toString()])
  expect(instances.doubled(400 * second)).toEqual([])
})

it('does not mistake restarts for a duplicate identity, even with late pings from the old process', () => {
  const instances = new Instances()
  recordPings(instances, [
    [0, 'a'],
    [15, 'a'],
    [30, 'a'],
    [31, 'b'],
    [33, 'a'],
    [38, 'a'],
    [46, 'b'],
    [61, 'b'],
    [62, 'c'],
    [66, 'b'],
    [80, 'c'],
    [95, 'd'],
    [140, 'e'],
    [300, 'e']
  ])
  expect(instances.doubled(300 * second)).toEqual([])
})

it('does not mistake a restart for a duplicate identity after the clock was set back', () => {
  const instances = new Instances()
  recordPings(instances, [[0, 'a'], [7000, 'a']])
  instances.restart()
  recordPings(instances, [[3600, 'b'], [3700, 'b']])
  expect(instances.doubled(3700 * second)).toEqual([])
})

it('tracks each peer separately, and limits the number of tracked peers', () => {
  const instances = new Instances()
  for (const at of [0, 20, 40]) {
    instances.record(one, 'a', at * second)
    instances.record(two, 'b', at * second)
  }
  expect(instances.doubled(40 * second)).toEqual([])
  for (const at of [0, 20, 40]) for (const name of ['a', 'b']) instances.record(two, name, at * second)
  expect(instances.doubled(40 * second)).toHaveLength(1)
  for (let peer = 10; peer < 4200; peer++) instances.record(testPeer(peer), 'x', 41 * second)
  expect(instances.doubled(41 * second)).toEqual([])
})
