/** Runs the commands of docs/from-go.md verbatim, migrating a cluster of two Go peers to pinswarm and back. */
import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { access, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { documented } from '../../network/community/manual.ts'
import { freePort } from '../../ports.ts'
import { goProgram, has, needs } from '../../prerequisites.ts'
import { end, programPath } from '../../processes.ts'
import type { Kubo } from '../programs.ts'
import { goPingInterval } from '../programs.ts'
import { createKubo, newSecret } from '../programs.ts'

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 })
/**
 * Polling options. The timeout is long because, if a Go peer adds a pin before it has joined the pubsub mesh, it can
 * take 156 s to announce that pin again.
 */
const wait = { timeout: 200_000, interval: 500 }

const root = join(import.meta.dirname, '../../..')
const page = await readFile(join(root, 'docs/from-go.md'), 'utf8')
/** The shell code blocks of docs/from-go.md, each split into lines. */
const blocks = [...page.matchAll(/^ *```sh\n([\s\S]*?)^ *```$/gm)].map(([, block = '']) =>
  block.split('\n').map((line) => line.trim()).filter((line) => line !== '')
)
const [install, inspect, resync, alone, checks, addGoPeer, makeBack, bringBack, runBack] = blocks

/** One cluster peer: its folder, its kubo, and whichever implementation is currently running. */
interface Host {
  readonly folder: string
  readonly back: string
  readonly base: string
  readonly kubo: Kubo
  /** Runs a command in this peer's shell and returns its stdout. Throws if the command fails. */
  readonly shell: (line: string) => Promise<string>
  readonly start: (line: string) => Promise<void>
  readonly stop: () => Promise<void>
  readonly get: (path: string) => Promise<string>
}

let home = ''
const cleanups: Array<() => Promise<void>> = []

const script = async (path: string, command: string): Promise<void> => {
  await writeFile(path, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 })
}

/** Creates a home directory with both implementations and initializes a Go peer in it, without starting it. */
async function createHost (name: string, secret: string): Promise<Host> {
  const hostHome = join(home, name)
  const [folder, back, go, bin] = [
    join(hostHome, '.ipfs-cluster'),
    join(hostHome, 'back'),
    join(hostHome, 'go'),
    join(hostHome, 'bin')
  ]
  for (const each of [go, bin]) await mkdir(each, { recursive: true })
  const kubo = await createKubo()
  cleanups.push(kubo.remove, async () => {
    await kubo.stop()
  })
  await kubo.start()
  const [swarm, rest, proxy, pinsvc] = [await freePort(), await freePort(), await freePort(), await freePort()]
  const at = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`
  await script(join(bin, 'ipfs-cluster-service'), `${process.execPath} ${programPath('ipfs-cluster-service')}`)
  await script(
    join(bin, 'ipfs-cluster-ctl'),
    `${process.execPath} ${programPath('ipfs-cluster-ctl')} --host ${at(rest)}`
  )
  await script(join(bin, 'pinswarm'), `${process.execPath} ${programPath('pinswarm')}`)
  await script(join(go, 'ipfs-cluster-service'), goProgram('ipfs-cluster-service') ?? '')
  await script(join(go, 'ipfs-cluster-ctl'), `${goProgram('ipfs-cluster-ctl') ?? ''} --host ${at(rest)}`)
  const env = {
    ...process.env,
    HOME: hostHome,
    GO: go,
    BACK: back,
    PATH: [bin, process.env['PATH'] ?? ''].join(delimiter)
  }
  const setUp = {
    CLUSTER_SECRET: secret,
    CLUSTER_PEERNAME: name,
    CLUSTER_MDNSINTERVAL: '0s',
    ...goPingInterval,
    CLUSTER_LISTENMULTIADDRESS: at(swarm),
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: at(rest),
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: at(proxy),
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: at(pinsvc),
    CLUSTER_IPFSPROXY_NODEMULTIADDRESS: at(kubo.apiPort),
    CLUSTER_IPFSHTTP_NODEMULTIADDRESS: at(kubo.apiPort)
  }
  const shell = async (line: string, more: NodeJS.ProcessEnv = {}): Promise<string> => {
    const child = spawn('bash', ['-c', line], {
      cwd: hostHome,
      env: { ...env, ...more },
      stdio: ['ignore', 'pipe', 'pipe']
    })
    const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
    if (code !== 0) throw new Error(`${line} exited with ${String(code)}: ${stdout}${stderr}`)
    return stdout
  }
  // Only `init` gets the `setUp` environment variables. Later commands read the configuration file, as in a real
  // deployment.
  await shell('"$GO"/ipfs-cluster-service init', setUp)
  let daemon: ChildProcess | undefined
  const base = `http://127.0.0.1:${rest}`
  const get = async (path: string): Promise<string> => {
    const response = await fetch(`${base}${path}`)
    if (!response.ok) throw new Error(`GET ${path}: ${response.status}`)
    return await response.text()
  }
  const stop = async (): Promise<void> => {
    if (daemon !== undefined) await end(daemon)
  }
  cleanups.push(stop)
  return {
    folder,
    back,
    base,
    kubo,
    shell,
    get,
    stop,
    start: async (line) => {
      const child = spawn('bash', ['-c', `exec ${line}`], { cwd: hostHome, env, stdio: ['ignore', 'pipe', 'pipe'] })
      daemon = child
      let log = ''
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (data: Buffer) => {
          log += data.toString()
        })
      }
      await vi.waitFor(async () => {
        if (child.exitCode !== null) log = `exited with ${child.exitCode}: ${log}`
        expect((JSON.parse(await get('/id').catch(() => '{}')) as { ipfs?: { error: string } }).ipfs?.error, log).toBe(
          ''
        )
      }, wait)
    }
  }
}

const idOf = async ({ get }: Host): Promise<string> => (JSON.parse(await get('/id')) as { id: string }).id
const pinsOf = async ({ get }: Host): Promise<readonly string[]> =>
  (await get('/allocations?filter=all')).split('\n').filter((line) => line !== '').map((line) =>
    JSON.stringify(JSON.parse(line))
  ).toSorted()
const heldBy = async ({ kubo }: Host): Promise<readonly string[]> =>
  Object.keys((JSON.parse(await kubo.call('pin/ls?type=recursive')) as { Keys: object }).Keys).toSorted()

async function pin (member: Host, name: string): Promise<string> {
  const form = new FormData()
  form.append('file', new Blob([`content of ${name}`]), name)
  const response = await fetch(`${member.base}/add?name=${name}`, { method: 'POST', body: form })
  const { cid } = JSON.parse((await response.text()).trim()) as { cid: string }
  return cid
}

const runAll = async (member: Host, lines: readonly string[] = []): Promise<string> => {
  let printed = ''
  for (const line of lines) printed += await member.shell(line)
  return printed
}

test('docs/from-go.md contains the commands that these tests run', () => {
  expect(blocks).toHaveLength(9)
  // test/network/community runs this command.
  const addOwner = documented('docs/community.md', '--consensus crdt', { PAYER_ADDRESS: 'MANAGER_ADDRESS' })
  expect(addGoPeer).toEqual([addOwner.join(' ')])
  expect(install?.at(-1)).toMatch(/^npm install --global/)
  expect(inspect?.join()).toContain('config check')
  for (
    const [block, last] of [
      [resync, 'ipfs-cluster-service daemon --resync'],
      [alone, 'ipfs-cluster-service daemon'],
      [runBack, '"$GO"/ipfs-cluster-service -c "$BACK" daemon']
    ] as const
  ) expect(block?.at(-1)).toBe(last)
})

describe.runIf(has('go', 'kubo'))(
  `migration between Go and pinswarm${needs('go', 'kubo')}`,
  () => {
    let one: Host, other: Host
    let ids: readonly string[] = []
    const cids: string[] = []

    beforeEach(async () => {
      home = await mkdtemp(join(tmpdir(), 'pinswarm-from-go-'))
      const secret = newSecret()
      one = await createHost('one', secret)
      other = await createHost('other', secret)
      await one.start('"$GO"/ipfs-cluster-service daemon')
      const { addresses } = JSON.parse(await one.get('/id')) as { addresses: string[] }
      await other.start(
        `"$GO"/ipfs-cluster-service daemon --bootstrap ${
          addresses.find((address) => address.startsWith('/ip4/127.0.0.1/')) ?? ''
        }`
      )
      ids = [await idOf(one), await idOf(other)]
      cids.length = 0
      await expectConverged()
    })
    afterEach(async () => {
      for (const step of cleanups.splice(0).toReversed()) await step()
      await rm(home, { recursive: true, force: true })
    })

    /**
     * Adds a pin on each peer. Then waits until both peers have every pin, in the pinset and in kubo, and until they
     * list each other under their original peer IDs.
     */
    async function expectConverged (): Promise<void> {
      for (const member of [one, other]) cids.push(await pin(member, `pin-${cids.length}`))
      await vi.waitFor(async () => {
        const [here, there] = [await pinsOf(one), await pinsOf(other)]
        expect(here).toHaveLength(cids.length)
        expect(there).toEqual(here)
        for (const member of [one, other]) expect(await heldBy(member)).toEqual(expect.arrayContaining(cids))
        for (const member of [one, other]) {
          expect(
            (await member.get('/peers')).split('\n').filter((line) => line !== '').map((line) =>
              (JSON.parse(line) as { id: string }).id
            ).toSorted()
          ).toEqual([...ids].toSorted())
        }
      }, wait)
      expect([await idOf(one), await idOf(other)]).toEqual(ids)
    }

    const reports = async (member: Host): Promise<void> => {
      await vi.waitFor(async () => {
        const printed = await runAll(member, checks)
        for (const cid of cids) expect(printed).toContain(cid)
        expect(printed).not.toMatch(/ERROR/)
      }, wait)
    }

    test('migrates two peers to pinswarm and back: one syncs the pinset again, and the other keeps its stored pinset', async () => {
      const before = await pinsOf(one)
      await runAll(one, inspect)
      await one.stop()
      await one.start(resync?.[0] ?? '')
      await vi.waitFor(async () => {
        expect(await pinsOf(one)).toEqual(before)
      }, wait)
      await expectConverged()
      await reports(one)

      await runAll(other, inspect)
      await other.stop()
      await runAll(other, alone?.slice(0, -1))
      await other.start(alone?.at(-1) ?? '')
      await expectConverged()
      await reports(other)
      for (const { folder } of [one, other]) await access(join(folder, 'pebble'))

      await one.stop()
      await runAll(one, makeBack)
      await one.start(runBack?.[0] ?? '')
      await expectConverged()

      await other.stop()
      await runAll(other, makeBack)
      await runAll(other, bringBack)
      await other.start(runBack?.[0] ?? '')
      await expectConverged()
      for (const line of checks?.filter((each) => each.startsWith('"$GO"')) ?? []) {
        expect(await other.shell(line)).not.toMatch(/ERROR/)
      }
    })

    test('moves a Go peer to the embedded store, which has every copy from its first start', async () => {
      const step = async (text: string): Promise<string> =>
        await one.shell(documented('docs/from-kubo.md', text).join(' '))
      await step('import-kubo --prepare')
      await expect(step('import-kubo --switch')).rejects.toThrow('a server is running')
      await expectConverged()
      await one.stop()
      expect(await step('import-kubo --switch')).toContain('Copied 2 pins')

      // Without any kubo, the peer has nowhere to fetch from.
      await Promise.all([one.kubo.stop(), other.kubo.stop()])
      await one.start(resync?.[0] ?? '')
      for (const [at, cid] of cids.entries()) expect(await one.get(`/ipfs/${cid}`)).toBe(`content of pin-${at}`)
      const statuses = new Set<string>()
      await vi.waitFor(async () => {
        const now = (await one.get('/pins?local=true')).match(/(?<="status":")\w+/g) ?? []
        for (const status of now) statuses.add(status)
        expect(now).toEqual(cids.map(() => 'pinned'))
      }, { ...wait, interval: 10 })
      expect([...statuses].filter((status) => status.includes('error'))).toEqual([])
      await step('ipfs verify')

      await other.kubo.start()
      const added = await pin(one, 'after')
      await vi.waitFor(async () => expect(await heldBy(other)).toContain(added), wait)
      expect(await idOf(one)).toBe(ids[0])
    })
  }
)
