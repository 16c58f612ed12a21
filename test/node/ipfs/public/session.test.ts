import type { CID } from 'multiformats/cid'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Provider } from '../../../../node/ipfs/public/providers.ts'
import { Session } from '../../../../node/ipfs/public/session.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { sampleDag } from '../../../contract/ipfs-connector.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'
import { untilAborted } from '../../../contract/waiting.ts'

const { root, blocks } = await sampleDag('of a provider')
const bytesOf = (cid: string): Uint8Array | undefined => blocks.find((block) => `${block.cid.toV1()}` === cid)?.bytes
const http = (host: string): Provider => ({ peer: undefined, addresses: [], urls: [`https://${host}`] })
const bitswap: Provider = { peer: testPeer(1), addresses: [], urls: [] }

/** Opens a session whose providers announce only the root. The name of a host selects its behavior. */
function open (providers: readonly Provider[]) {
  const [clock, stopped] = [new ManualClock(), new AbortController()]
  onTestFinished(() => stopped.abort())
  const asked: string[] = []
  const session = new Session(
    {
      clock,
      log: silentLogger.forComponent('test'),
      gateways: ['https://fallback'],
      findProviders: async (cid, onProvider) => {
        asked.push('lookup')
        if (cid.equals(root.cid)) { for (const provider of providers) onProvider(provider) }
      },
      dial: async () => {},
      want: async (cid, from, signal) => {
        asked.push('bitswap')
        return (from.length > 0 ? bytesOf(`${cid.toV1()}`) : undefined) ?? await untilAborted({ signal })
      },
      http: {
        get: async ({ host, pathname }, options) => {
          asked.push(host)
          if (host === 'silent') return await untilAborted(options)
          return host === 'liar' ? Uint8Array.of(1) : bytesOf(pathname.slice('/ipfs/'.length))
        }
      }
    },
    root.cid,
    stopped.signal
  )
  const fetch = async (cid: CID): Promise<Uint8Array> => await session.fetch(cid, stopped.signal)
  /** Advances the clock until the root has arrived. */
  const fetchRoot = async (): Promise<Uint8Array | undefined> => {
    let bytes: Uint8Array | undefined
    void fetch(root.cid).then((found) => bytes = found)
    await vi.waitUntil(async () => await clock.advance(250).then(() => bytes), { interval: 1 })
    return bytes
  }
  return { clock, session, asked, fetch, fetchRoot }
}

it.each([['good', http('good')], ['bitswap', bitswap]])(
  'fetches all other blocks from the provider of the root, without waiting: %s',
  async (name, provider) => {
    const { asked, fetch, fetchRoot } = open([provider])
    await fetchRoot()
    asked.length = 0
    expect(await Promise.all(blocks.map(({ cid }) => fetch(cid)))).toEqual(blocks.map(({ bytes }) => bytes))
    expect(asked).toEqual(blocks.map(() => name))
  }
)

it('rejects wrong bytes, and turns from a silent provider to the fallback gateway', async () => {
  const { asked, fetchRoot } = open([http('liar'), http('silent')])
  expect(await fetchRoot()).toEqual(root.bytes)
  expect(asked).toEqual(expect.arrayContaining(['liar', 'silent', 'fallback']))
})

it('asks no one outside while the cluster delivers each block within a second', async () => {
  const { clock, session, asked } = open([http('good')])
  for (const { cid } of blocks) {
    const delivered = new AbortController()
    const fetching = session.fetch(cid, delivered.signal).catch(() => {})
    await clock.advance(900)
    delivered.abort()
    await fetching
  }
  expect(asked).toEqual([])
})
