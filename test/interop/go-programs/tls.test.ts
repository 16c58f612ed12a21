/**
 * Tests the REST API over TLS with every combination of the Go and pinswarm ctl and daemon, using `--https` and
 * `--no-check-certificate`.
 */
import type { ChildProcess } from 'node:child_process'
import { spawn, spawnSync } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { certificate } from '../../node/http/certificate.ts'
import { freePort } from '../../ports.ts'
import { goProgram, has, needs } from '../../prerequisites.ts'
import { end, programPath } from '../../processes.ts'
import { newSecret } from '../programs.ts'

const programs = {
  ours: {
    service: [process.execPath, programPath('ipfs-cluster-service')],
    ctl: [process.execPath, programPath('ipfs-cluster-ctl')]
  },
  go: { service: [goProgram('ipfs-cluster-service') ?? ''], ctl: [goProgram('ipfs-cluster-ctl') ?? ''] }
} as const
type Side = keyof typeof programs

const sides: readonly Side[] = has('go') ? ['ours', 'go'] : ['ours']

describe('TLS', () => {
  const daemons: ChildProcess[] = []
  const hosts: Record<Side, string> = { ours: '', go: '' }
  let folder = ''

  const ctl = (
    side: Side,
    at: Side,
    ...args: readonly string[]
  ): { readonly code: number | null, readonly text: string } => {
    const [program = '', ...first] = programs[side].ctl
    const { status, stdout, stderr } = spawnSync(program, [...first, '--host', hosts[at], ...args], {
      encoding: 'utf8',
      timeout: 30_000
    })
    return { code: status, text: `${stdout}${stderr}` }
  }

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'pinswarm-tls-'))
    const { cert, key } = certificate()
    await writeFile(join(folder, 'cert.pem'), cert)
    await writeFile(join(folder, 'key.pem'), key)
    for (const side of sides) {
      hosts[side] = `/dns4/localhost/tcp/${await freePort()}`
      const env = {
        ...process.env,
        IPFS_CLUSTER_PATH: join(folder, side),
        CLUSTER_SECRET: newSecret(),
        CLUSTER_MDNSINTERVAL: '0s',
        CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
        CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: hosts[side].replace('dns4/localhost', 'ip4/127.0.0.1'),
        CLUSTER_RESTAPI_SSLCERTFILE: join(folder, 'cert.pem'),
        CLUSTER_RESTAPI_SSLKEYFILE: join(folder, 'key.pem'),
        CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:secret',
        // Point the Go peer at an unused port, because its default kubo address would reach the developer's own kubo.
        CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()}`,
        CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
        CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0'
      }
      const [program = '', ...first] = programs[side].service
      expect(
        spawnSync(program, [...first, 'init', ...side === 'ours' ? ['--ipfs', 'helia'] : []], { env, encoding: 'utf8' })
      ).toMatchObject({ status: 0 })
      daemons.push(spawn(program, [...first, 'daemon'], { env, stdio: 'ignore' }))
    }
    for (const side of sides) {
      await vi.waitFor(() => {
        expect(ctl(side, side, '--no-check-certificate', '--https', '--basic-auth', 'ana:secret', 'version'))
          .toMatchObject({ code: 0 })
      }, { timeout: 60_000, interval: 250 })
    }
  }, 120_000)
  afterAll(async () => {
    await Promise.all(daemons.map(async (daemon) => {
      await end(daemon)
    }))
    await rm(folder, { recursive: true, force: true })
  }, 60_000)

  function checkTls (side: Side, at: Side): void {
    const credentials = ['--basic-auth', 'ana:secret']
    for (const flags of [['--https', ...credentials], ['-s', ...credentials], credentials]) {
      expect(ctl(side, at, '--no-check-certificate', ...flags, 'version').code, flags.join(' ')).toBe(0)
    }
    expect(ctl(side, at, '--no-check-certificate', '--https', 'version')).toMatchObject({
      code: 2,
      text: expect.stringContaining('Code: 401') as string
    })
    expect(ctl(side, at, '--https', ...credentials, 'version')).toMatchObject({
      code: 1,
      text: expect.stringMatching(/certificate/) as string
    })
    expect(ctl(side, at, '--force-http', ...credentials, 'version').code).not.toBe(0)
  }

  test('the pinswarm ctl connects to the pinswarm daemon over TLS', () => {
    checkTls('ours', 'ours')
  })

  test.runIf(has('go')).each([['ours', 'go'], ['go', 'ours'], ['go', 'go']] as const)(
    `the "%s" ctl connects to the "%s" daemon over TLS${needs('go')}`,
    checkTls
  )
})
