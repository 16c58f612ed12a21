/**
 * Runs a real kubo's `ipfs pin remote` commands against pinswarm's Pinning Service API, backed by kubo or the embedded
 * store.
 */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { freePort } from '../../ports.ts'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import type { IpfsOutput, Kubo } from '../programs.ts'
import { createKubo, newSecret, runIpfs } from '../programs.ts'

const wait = { timeout: 60_000, interval: 250 }
const everything = '--status=queued,pinning,pinned,failed'

describe.runIf(has('kubo')).each(['helia', 'kubo'] as const)(
  `ipfs pin remote against a peer backed by %s${needs('kubo')}`,
  (store) => {
    let client: Kubo
    let upstream: Kubo | undefined
    let peer: PeerProcess
    let url = ''
    let token = ''

    const ipfs = async (args: readonly string[], input?: string): Promise<IpfsOutput> =>
      await runIpfs(`/ip4/127.0.0.1/tcp/${client.apiPort}`, args, input)
    const succeeds = async (args: readonly string[], input?: string): Promise<string> => {
      const { code, stdout, stderr } = await ipfs(args, input)
      expect(code, `ipfs ${args.join(' ')}: ${stdout}${stderr}`).toBe(0)
      return stdout.trim()
    }
    const remote = async (command: string, ...args: string[]): Promise<string> =>
      await succeeds(['pin', 'remote', command, '--service=ours', ...args])
    const add = async (content: string): Promise<string> =>
      await succeeds(['add', '-Q', '--pin=false'], `${content} ${Math.random()}`)

    beforeAll(async () => {
      client = await createKubo()
      await client.start()
      if (store === 'kubo') {
        upstream = await createKubo()
        await upstream.start()
      }
      const port = await freePort()
      url = `http://127.0.0.1:${port}`
      peer = await createPeerProcess({
        name: 'ours',
        secret: newSecret(),
        ipfs: upstream?.apiPort ?? 'helia',
        env: {
          CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`,
          CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS: 'ada:analytical'
        }
      })
      await peer.start()
      const response = await fetch(`${url}/token`, {
        method: 'POST',
        headers: { authorization: `Basic ${btoa('ada:analytical')}` }
      })
      token = (await response.json() as { token: string }).token
      await succeeds(['pin', 'remote', 'service', 'add', 'ours', url, token])
    }, 120_000)
    afterAll(async () => {
      await peer.stop()
      for (const kubo of [client, upstream]) {
        await kubo?.stop()
        await kubo?.remove()
      }
      await peer.remove()
    })

    test('logs the address of the Pinning Service API', () => {
      expect(peer.log()).toContain(`PINSVCAPI (HTTP - authenticated): /ip4/127.0.0.1/tcp/${new URL(url).port}`)
    })

    test('adds and lists a service, and rejects a wrong token', async () => {
      expect((await succeeds(['pin', 'remote', 'service', 'ls', '--stat'])).split(/\s+/)).toEqual([
        'ours',
        url,
        '0/0/0/0'
      ])
      await succeeds(['pin', 'remote', 'service', 'add', 'stranger', url, `${token}x`])
      const refused = await ipfs(['pin', 'remote', 'ls', '--service=stranger'])
      expect(refused.code).toBe(1)
      expect(refused.stderr).toContain('unauthorized: invalid token')
      await succeeds(['pin', 'remote', 'service', 'rm', 'stranger'])
    })

    test('pins content from the requesting kubo, lists it and removes it', async () => {
      const cid = await add('for all')
      expect(await remote('add', '--name=for all', cid)).toMatch(/Status:\s+pinned/)
      const { peer_map: peers } = await (await fetch(`${peer.base}/pins/${cid}`)).json() as {
        readonly peer_map: Readonly<Record<string, { readonly status: string }>>
      }
      expect(Object.values(peers).map(({ status }) => status)).toEqual(['pinned'])
      expect((await remote('ls', '--name=for all')).split(/\t/)).toEqual([cid, 'pinned', 'for all'])
      expect((await succeeds(['pin', 'remote', 'service', 'ls', '--stat'])).split(/\s+/)).toEqual([
        'ours',
        url,
        '0/0/1/0'
      ])
      await remote('rm', '--name=for all')
      expect(await remote('ls', everything)).toBe('')
    })

    test('lists 100 pins across pages without duplicates and removes them together', async () => {
      const cids = await Promise.all(Array.from({ length: 4 }, async (_, index) => await add(`many ${index}`)))
      for (const cid of cids) await remote('add', '--background', '--name=many', cid)
      const absent = await Promise.all(
        Array.from(
          { length: 96 },
          async () => CID.createV1(raw.code, await sha256.digest(crypto.getRandomValues(new Uint8Array(16)))).toString()
        )
      )
      for (const cid of absent) {
        const response = await fetch(`${url}/pins`, {
          method: 'POST',
          headers: { authorization: `Bearer ${token}` },
          body: JSON.stringify({ cid, name: 'many' })
        })
        expect(response.status).toBe(202)
      }
      const listed = (await remote('ls', everything, '--name=many')).split('\n').map((line) =>
        line.split('\t')[0] ?? ''
      )
      expect(listed.toSorted()).toEqual([...cids, ...absent].toSorted())
      await vi.waitFor(async () => {
        expect((await remote('ls', '--name=many')).split('\n').map((line) => line.split('\t')[0] ?? '').toSorted())
          .toEqual(cids.toSorted())
      }, wait)
      await remote('rm', '--force', everything, '--name=many')
      expect(await remote('ls', everything)).toBe('')
      expect(await (await fetch(`${peer.base}/allocations`)).text()).toBe('')
    })
  }
)
