/** Tests that a server writes no encrypted version while an auditor may run a release that cannot read its record. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { ageHeader, hashRecipients } from '../../../../src/content/encryption/cipher.ts'
import type { NameSource, PublishOptions } from '../../../../src/content/versions/names.ts'
import { folder, move } from '../../content/versions/versions.ts'
import { hidden, hiding } from '../publishing/encrypted-cluster.ts'
import { MemoryCommunity } from './in-memory.ts'

const encrypted = { recipientsHash: hashRecipients(['age1a']) }
const upload = (text: string): NameSource => folder({ a: `${ageHeader}-> ${text}` })

/** Starts a community of three auditors. `reported` is the version of `second`, which is unreachable without one. */
async function open (reported: string | undefined) {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  community.replication = { replicationFactorMin: 1, replicationFactorMax: 1, monitorPingInterval: 5000 }
  const second = { reported, hides: true }
  async function intercept (): Promise<void> {
    const { rpc, monitor } = community.member('payer').peer.context
    const latestPing = monitor.latestPing.bind(monitor)
    monitor.latestPing = (peer) => {
      const ping = latestPing(peer)
      return ping && !second.hides && peer.toString() === community.terms.auditors[1] ? { ...ping, traits: [] } : ping
    }
    const call = rpc.call.bind(rpc)
    vi.spyOn(rpc, 'call').mockImplementation(async (peer, method, ...others) => {
      if (method !== 'Cluster.Version' || peer.toString() !== community.terms.auditors[1]) {
        return await call(peer, method, ...others)
      }
      if (second.reported === undefined) throw new Error('connection refused')
      return second.reported
    })
  }
  /** Starts a peer. The payer gets the mock before its clock advances. */
  const join = community.join.bind(community)
  vi.spyOn(community, 'join').mockImplementation(async (name, settings) => {
    const member = await join(name, settings)
    if (name === 'payer') await intercept()
    return member
  })
  await community.found()
  await community.clock.advance(30_000)

  /** Returns `published`, or the code and the message of the error. */
  async function publish (source: NameSource, options: PublishOptions = encrypted, name = 'n'): Promise<string> {
    const names = community.member('payer').peer.names ?? expect.unreachable()
    const outcome = names.publish(name, source, options)
      .then(() => 'published', ({ errorCode, message }: Error & { errorCode?: string }) => `${errorCode}: ${message}`)
    await community.clock.advance(20_000)
    return await outcome
  }
  async function restart (name: string): Promise<void> {
    const { store, connector } = community.member(name)
    await community.join(name, { store, connector, payTo: '' })
    await community.clock.advance(60_000)
  }
  return { community, second, publish, restart }
}

it.for(['1.1.6+pinswarm.0.6.0', '1.1.6'])('refuses until an auditor with %s is upgraded', async (version) => {
  const { community, second, publish } = await open(version)
  expect(await publish(upload('a'))).toMatch(/^encryption_unsupported: the auditor second runs a release .* Upgrade it/)
  expect(await community.member('payer').peer.names?.get('n')).toBeUndefined()
  expect(await publish(folder({ a: 'a' }), {}, 'plain')).toBe('published')
  second.reported = '1.1.6+pinswarm.0.10.0'
  expect(await publish(upload('a'))).toBe('published')
})

it('refuses while an auditor has never reported its release', async () => {
  const { publish } = await open(undefined)
  expect(await publish(upload('a'))).toMatch(/^encryption_unsupported: the auditor second is unreachable/)
})

it('remembers the release of an offline auditor across a restart', async () => {
  const { second, publish, restart } = await open('1.1.6+pinswarm.0.7.0')
  second.reported = undefined
  await restart('payer')
  expect(await publish(upload('a'))).toBe('published')
})

it('refuses again, also a move, after an auditor has restarted with an earlier release', async () => {
  const { second, publish, restart } = await open('1.1.6+pinswarm.1.0.0')
  expect(await publish(upload('a'))).toBe('published')
  second.reported = '1.1.6+pinswarm.0.6.0'
  await restart('second')
  expect(await publish(upload('b'))).toMatch(/^encryption_unsupported/)
  expect(await publish(move('a', 'b'), {})).toMatch(/^encryption_unsupported/)
})

it('hides file names only while every auditor has the trait for them, and remembers that', async () => {
  const { second, publish, restart } = await open('1.1.6+pinswarm.0.7.0')
  const files = (text: string): NameSource => folder({ [hidden('a')]: `${ageHeader}-> ${text}` })
  second.hides = false
  await restart('second')
  expect(await publish(files('a'), hiding)).toMatch(/^encryption_unsupported: the auditor second .* 0\.8\.0.*--visible/)
  expect(await publish(upload('a'), encrypted, 'visible')).toBe('published')
  second.hides = true
  expect(await publish(files('a'), hiding)).toBe('published')
  second.reported = undefined
  await restart('payer')
  expect(await publish(files('b'), hiding)).toBe('published')
})
