/**
 * Tests the HTTP APIs over libp2p. Runs the Go ctl against a pinswarm peer and the pinswarm ctl against a Go peer, with
 * and without a private network. Also runs the pinswarm client against the Pinning Service API of both implementations.
 */
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { parseHosts, urlOf } from '../../../node/commands/ctl/endpoints.ts'
import { createIdentity, identityText } from '../../../node/folder/identity.ts'
import { nodeTransport } from '../../../node/http/client-transport.ts'
import { freePort } from '../../ports.ts'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess, run } from '../../processes.ts'
import type { GoPeer, Kubo } from '../programs.ts'
import { createGoPeer, createKubo, goCtl, newSecret } from '../programs.ts'

/** Returns the environment variables that serve an API over libp2p, and the multiaddr of that API. */
async function apiHost (
  section: 'RESTAPI' | 'PINSVCAPI'
): Promise<{ readonly env: NodeJS.ProcessEnv, readonly host: string }> {
  const { id, private_key: key } = JSON.parse(identityText(await createIdentity())) as {
    id: string,
    private_key: string
  }
  const address = `/ip4/127.0.0.1/tcp/${await freePort()}`
  return {
    env: {
      [`CLUSTER_${section}_LIBP2PLISTENMULTIADDRESS`]: address,
      [`CLUSTER_${section}_ID`]: id,
      [`CLUSTER_${section}_PRIVATEKEY`]: key
    },
    host: `${address}/p2p/${id}`
  }
}

async function pinswarmCtl (host: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run('ipfs-cluster-ctl', ['--host', host, ...args])
  expect(code, `${args.join(' ')}: ${stdout.toString()}${stderr}`).toBe(0)
  return stdout.toString()
}

describe.runIf(has('go', 'kubo'))(
  `the API over libp2p${needs('go', 'kubo')}`,
  () => {
    const secret = newSecret()
    let kubo: Kubo
    let go: GoPeer
    let raft: GoPeer
    let ours: PeerProcess
    let hosts: { readonly go: string, readonly ours: string }
    let pinningServices: { readonly go: string, readonly ours: string }

    beforeAll(async () => {
      kubo = await createKubo()
      await kubo.start()
      const [forGo, forPinswarm, goPins, pinswarmPins] = [
        await apiHost('RESTAPI'),
        await apiHost('RESTAPI'),
        await apiHost('PINSVCAPI'),
        await apiHost('PINSVCAPI')
      ]
      hosts = { go: forGo.host, ours: forPinswarm.host }
      pinningServices = { go: goPins.host, ours: pinswarmPins.host }
      go = await createGoPeer({ name: 'go', secret, kuboApiPort: kubo.apiPort, env: { ...forGo.env, ...goPins.env } })
      await go.start()
      ours = await createPeerProcess({
        name: 'ours',
        secret,
        ipfs: 'helia',
        env: { ...forPinswarm.env, ...pinswarmPins.env }
      })
      await ours.start(['--bootstrap', go.addresses.tcp])
      raft = await createGoPeer({ name: 'raft', secret, kuboApiPort: kubo.apiPort, consensus: 'raft' })
      await raft.start()
    }, 120_000)

    afterAll(async () => {
      for (const each of [ours, go, raft, kubo]) await each.stop()
      for (const each of [ours, go, raft, kubo]) await each.remove()
    }, 60_000)

    test('both ctl programs print the same output against both peers, including uploads', async () => {
      for (const host of [hosts.ours, hosts.go]) {
        for (const args of [
          ['version'],
          ['--enc', 'json', 'id'],
          ['add', '-Q', import.meta.filename],
          ['pin', 'ls'],
          ['status']
        ]) {
          expect(await pinswarmCtl(host, ...args), args.join(' ')).toBe(await goCtl(host, ...args))
        }
      }
      expect(
        (await run('ipfs-cluster-ctl', [
          '--host',
          hosts.ours,
          'pin',
          'rm',
          'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn'
        ])).code
      ).toBe(2)
    })

    test('queries the Pinning Service API of both peers', async () => {
      const closing: Array<() => Promise<void>> = []
      onTestFinished(async () => {
        await Promise.all(closing.map(async (close) => {
          await close()
        }))
      })
      const content = (await pinswarmCtl(hosts.go, 'add', '-Q', '--name', 'over libp2p', import.meta.filename)).trim()
      for (const host of [pinningServices.ours, pinningServices.go]) {
        const endpoints = await parseHosts(host, false, {
          secret: '',
          onClose: (close) => {
            closing.push(close)
          }
        })
        const send = nodeTransport({ endpoints })
        await vi.waitFor(async () => {
          const response = await send({
            method: 'GET',
            url: `${urlOf(endpoints[0])}/pins?name=over%20libp2p`,
            headers: {},
            body: undefined,
            signal: AbortSignal.timeout(10_000)
          })
          expect([response.status, JSON.parse(await text(response.body))]).toEqual([
            200,
            expect.objectContaining({ count: 1, results: [expect.objectContaining({ requestid: content })] })
          ])
        }, { timeout: 30_000, interval: 250 })
      }
    })

    test('requires the cluster secret for an API inside the private network', async () => {
      const host = raft.addresses.tcp
      expect(await pinswarmCtl(host, '--secret', secret, 'version')).toBe(
        await goCtl(host, '--secret', secret, 'version')
      )
      expect((await run('ipfs-cluster-ctl', ['--host', host, '--secret', newSecret(), 'version'])).code).toBe(1)
      const without = await run('ipfs-cluster-ctl', ['--host', host, 'version'])
      expect([without.code, `${without.stdout.toString()}${without.stderr}`.includes(secret)]).toEqual([1, false])
    })
  }
)
