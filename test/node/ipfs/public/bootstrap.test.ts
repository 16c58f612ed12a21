/** Tests the ways to join the DHT, without any network access. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, vi } from 'vitest'
import type { BootstrapComponents } from '../../../../node/ipfs/public/bootstrap.ts'
import { stayConnected } from '../../../../node/ipfs/public/bootstrap.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

const node = (number: number): Multiaddr => multiaddr(`/ip4/11.0.0.${number}/tcp/4001/p2p/${testPeer(number)}`)

/** Runs two checks. Node 1 is the bootstrapper, 2 belongs to a member, and a router names 3. */
async function run (alive: number, components: Partial<BootstrapComponents> = {}, bootstrappers = [node(1)]) {
  const [clock, stopped, dialed, warn] = [new ManualClock(), new AbortController(), new Set<string>(), vi.fn()]
  const probe = async ([address]: Multiaddr[]): Promise<void> => {
    dialed.add(String(address))
    if (String(address) !== String(node(alive))) throw new Error('the dial failed')
  }
  const defaults: BootstrapComponents = {
    servers: async () => [],
    probe,
    candidates: () => [node(2), multiaddr(`/ip4/10.0.0.1/tcp/4001/p2p/${testPeer(9)}`)],
    askRouters: async () => [node(3)],
    saved: { read: async () => '', write: async () => {} },
    log: { ...silentLogger.forComponent('test'), warn },
    clock
  }
  const running = stayConnected({ ...defaults, ...components }, bootstrappers, stopped.signal)
  for (const ms of [1, 31_000]) await clock.advance(ms)
  stopped.abort()
  await running
  return { dialed: [...dialed], warnings: warn.mock.calls.flat() }
}

it.each([
  ['the bootstrapper', 1, []],
  ['the kubo of a member', 2, [/^joined .* other nodes.*helia\.bootstrap/]],
  ['a server that a router names', 3, [/^joined .* other nodes.*helia\.bootstrap/]],
  ['no node', 4, [/^cannot join.*helia\.bootstrap/]]
])('tries each source in turn if %s is reachable', async (_, alive, warnings) => {
  expect(await run(alive)).toEqual({
    dialed: [1, 2, 3].slice(0, alive).map(node).map(String),
    warnings: warnings.map((pattern): unknown => expect.stringMatching(pattern))
  })
})

it('dials no node if the list of bootstrappers is empty', async () => {
  expect(await run(2, {}, [])).toEqual({ dialed: [], warnings: [] })
})

it('dials the DHT servers of an earlier run in addition to the bootstrappers', async () => {
  const servers = [4, 5, 6, 7].map(node)
  let file = ''
  const saved = { read: async () => file, write: async (text: string) => void (file = text) }
  expect((await run(1, { saved, servers: async () => servers })).dialed).toEqual([])
  expect((await run(1, { saved })).dialed).toEqual([node(1), ...servers].map(String))
})
