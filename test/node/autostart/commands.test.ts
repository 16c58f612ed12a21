/** Tests the `autostart` commands and the real supervisor, with mocks of the service manager and of the server. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { queryState } from '../../../node/autostart/control.ts'
import { readRegistration, saveRegistration, type Service, serviceOf } from '../../../node/autostart/registration.ts'
import type { ServiceManager } from '../../../node/autostart/service-manager.ts'
import { storageLine } from '../../../node/autostart/storage-report.ts'
import { startedPrefix } from '../../../node/autostart/supervised.ts'
import { supervise } from '../../../node/autostart/supervisor.ts'
import { showStatus, turnOff, turnOn } from '../../../node/commands/service/autostart.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { setUpFolder } from '../../../node/folder/setup.ts'
import { createLogger } from '../../../node/observations/logger.ts'
import { type Clock, systemClock } from '../../../src/base/component.ts'
import { version } from '../../../src/base/version.ts'
import { programPath } from '../../processes.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { runPinswarm } from '../commands/run-pinswarm.ts'

/** A server that appends its process ID to `starts` in its folder, and fails while the file `fault` exists there. */
const mockServer = `
  folder=$2
  echo $$ >> "$folder/starts"
  echo "a message of an addon"
  if [ -e "$folder/fault" ]; then echo "error starting cluster: port 9096 is in use" >&2; exit 1; fi
  if [ -e "$folder/removed" ]; then exit 0; fi
  echo "a line of the log" >&2
  if [ -e "$folder/reports" ]; then head -1 "$folder/reports"; fi
  echo "${startedPrefix}${version}"
  if [ -e "$folder/reports" ]; then sleep 0.5; tail -1 "$folder/reports"; fi
  read line
  echo "shut down gracefully" >&2`

const clock: Clock = { ...systemClock, sleep: async (ms, options) => await systemClock.sleep(ms / 50, options) }

let [home, folder] = ['', '']
let enabled = new Set<string>()
let supervisors: Array<readonly [AbortController, Promise<void>]> = []

function startSupervisor (service: Service, shell = '/bin/sh', isFallback = false): Promise<void> {
  const stop = new AbortController()
  const running = supervise({ service, program: [shell, '-c', mockServer, 'server'], clock, isFallback }, stop)
  supervisors.push([stop, running.catch(() => {})])
  return running
}

const manager: ServiceManager = {
  describe: ({ name }) => `mock ${name}`,
  check: async () => {},
  install: (service) => {
    enabled.add(service.name)
    void startSupervisor(service)
    return Promise.resolve()
  },
  uninstall: ({ name }) => Promise.resolve(void enabled.delete(name)),
  definition: ({ name }) => Promise.resolve(enabled.has(name) ? Buffer.from('earlier definition') : undefined),
  restore: async (service) => await manager.install(service, { folder, script: '', nodes: [] }),
  isEnabled: ({ name }) => Promise.resolve(enabled.has(name)),
  startsAtBoot: () => Promise.resolve(false),
  bootAdvice: 'To start it at boot, do this.'
}

async function createServer (name: string): Promise<string> {
  await setUpFolder(folderAt(join(home, name)), { ipfs: 'helia', environment: {} })
  return join(home, name)
}

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'pinswarm-autostart-'))
  folder = await createServer('my server')
  enabled = new Set()
  supervisors = []
})
afterEach(async () => {
  for (const [stop, running] of supervisors) {
    stop.abort()
    await running
  }
  await rm(home, { recursive: true, force: true })
})

interface RunOptions {
  readonly path?: string
  readonly variables?: Readonly<Record<string, string>>
  readonly clock?: Clock
  readonly system?: Partial<ServiceManager>
}

async function run (
  command: typeof turnOn | typeof turnOff,
  { path = folder, variables, system, clock }: RunOptions = {}
) {
  let stdout = ''
  const code = await command(
    {
      folder: folderAt(path),
      environment: { HOME: home, ...variables },
      logger: createLogger({ write: () => {} }),
      out: (text) => stdout += text,
      err: () => {}
    },
    { ...manager, ...system },
    clock
  )
  return { code, stdout }
}

const service = async (): Promise<Service> => await serviceOf(folder, { HOME: home })
const phase = async (): Promise<string | undefined> => (await queryState(await service()))?.phase
const log = async (): Promise<string> => await readFile((await service()).log, 'utf8')
const starts = async (path = folder): Promise<number[]> =>
  (await readFile(join(path, 'starts'), 'utf8')).trim().split('\n').map(Number)

it('starts the server, says when it starts and where its log is, and stops it gracefully', async () => {
  expect(await run(showStatus)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('Autostart is off') as string
  })
  const { code, stdout } = await run(turnOn)
  expect(code, stdout).toBe(0)
  expect(stdout).toContain('running in the background')
  expect(stdout).toContain('only when you log in')
  expect(stdout).toContain(manager.bootAdvice)
  expect(stdout).toContain((await service()).log)
  const atBoot = await run(showStatus, { system: { startsAtBoot: () => Promise.resolve(true) } })
  expect(atBoot.stdout).toMatch(/Starts +at boot/)
  expect(atBoot.stdout).not.toContain(manager.bootAdvice)

  expect((await run(turnOff)).stdout).toContain('Autostart is off')
  for (const line of ['a message of an addon', 'a line of the log', 'shut down gracefully']) {
    expect(await log()).toContain(line)
  }
  expect([await phase(), enabled.size]).toEqual([undefined, 0])
  expect((await run(turnOff)).stdout).toContain('already off')
})

it('offers to make the server portable, and does so with --portable', async () => {
  expect((await run(turnOn)).stdout).toContain('settings set portable=on')
  const withFlag: typeof turnOn = async (context, ...rest) =>
    await turnOn({ ...context, flags: { portable: true } }, ...rest)
  expect((await run(withFlag)).stdout).toContain('This machine is portable')
  expect(JSON.parse(await readFile(join(folder, 'service.json'), 'utf8'))).toHaveProperty('cluster.portable', true)
  expect((await run(turnOn)).stdout).not.toContain('portable')
})

it('restarts the server if autostart is turned on again, also through a link to the folder', async () => {
  await run(turnOn)
  await symlink(folder, join(home, 'link'))
  expect((await run(turnOn, { path: join(home, 'link') })).code).toBe(0)
  expect(await starts()).toHaveLength(2)
  expect(await log()).toContain('shut down gracefully')
  expect(enabled.size).toBe(1)
})

it('restarts a server that was killed', async () => {
  await run(turnOn)
  for (const pid of await starts()) process.kill(pid, 'SIGKILL')
  await vi.waitFor(async () => expect([(await starts()).length, await phase()]).toEqual([2, 'running']))
  expect(await log()).toContain('restarts in 1 s: it was ended by SIGKILL')
})

it('reports why the server fails, and keeps trying with growing delays', async () => {
  await writeFile(join(folder, 'fault'), '')
  const { code, stdout } = await run(turnOn)
  expect(code).toBe(1)
  expect(stdout).toContain('restarting after a failure: starting cluster: port 9096 is in use')
  await vi.waitFor(async () => expect(await log()).toContain('restarts in 4 s'))
  await rm(join(folder, 'fault'))
  await vi.waitFor(async () => expect((await run(showStatus)).code).toBe(0))
})

it('does not restart a server that has exited without an error', async () => {
  await run(turnOn)
  await writeFile(join(folder, 'removed'), '')
  for (const pid of await starts()) process.kill(pid, 'SIGKILL')
  await Promise.all(supervisors.map(([, running]) => running))
  expect(await starts()).toHaveLength(2)
  expect(await run(showStatus)).toMatchObject({ code: 1, stdout: expect.stringContaining('not running') as string })
})

it('leaves a server in a terminal alone, and takes over when it stops', async () => {
  await writeFile(join(folder, 'cluster.lock'), JSON.stringify({ pid: process.ppid, started: '' }))
  const { code, stdout } = await run(turnOn)
  expect(code, stdout).toBe(0)
  expect(stdout).toContain('probably in a terminal')
  expect(existsSync(join(folder, 'starts'))).toBe(false)
  await rm(join(folder, 'cluster.lock'))
  await vi.waitFor(async () => expect(await phase()).toBe('running'))
})

it('waits for a folder whose disk is missing, without creating it', async () => {
  await run(turnOn)
  const [pid = NaN] = await starts()
  await rename(folder, join(home, 'unplugged'))
  process.kill(pid, 'SIGKILL')
  await vi.waitFor(async () => expect(await phase()).toBe('folder-missing'))
  expect((await run(showStatus)).code).toBe(1)
  expect(existsSync(folder)).toBe(false)
  await rename(join(home, 'unplugged'), folder)
  await vi.waitFor(async () => expect(await phase()).toBe('running'))
})

it('keeps the servers of several folders apart, and turns off that of a deleted folder', async () => {
  const other = await createServer('other')
  await run(turnOn)
  expect((await run(turnOn, { path: other })).stdout).toContain(`--config:\n  ${folder}\n`)
  await rm(other, { recursive: true })
  expect((await run(turnOff, { path: other })).stdout).toContain('Autostart is off')
  expect([await phase(), await starts(), [...enabled]]).toEqual([
    'running',
    [expect.any(Number)],
    [(await service()).name]
  ])
})

it('runs one supervisor for a folder, and none after autostart was turned off', async () => {
  await run(turnOn)
  await startSupervisor(await service())
  expect(await phase()).toBe('running')
  await run(turnOff)
  await startSupervisor(await service())
  expect(await starts()).toHaveLength(1)
})

it('ends the supervisor with an error if Node.js has disappeared, so that the system looks for it again', async () => {
  await saveRegistration(await service(), { folder, script: '', nodes: [] })
  await expect(startSupervisor(await service(), join(home, 'gone'))).rejects.toThrow('ENOENT')
  expect(await phase()).toBeUndefined()
})

it.each([
  ['Node.js has moved', { nodes: ['/gone/node'] }],
  ['pinswarm has moved', { script: '/gone/supervisor.js' }]
])('reports that %s, and repairs that', async (fault, change) => {
  await run(turnOn)
  await saveRegistration(await service(), {
    folder,
    script: '',
    nodes: [],
    ...await readRegistration(await service()),
    ...change
  })
  const { code, stdout } = await run(showStatus)
  expect(code).toBe(1)
  expect(stdout).toMatch(new RegExp(`${fault}: /gone/.*\nTo repair this, run: .* autostart on`))
  expect((await run(turnOn)).code).toBe(0)
})

it.each([
  ['echo v24.21.0', /The service uses Node.js 24.21.0 \(.*old-node\), but pinswarm needs Node.js 26/],
  ['exit 127', /The service uses .*old-node, which fails to start/]
])('reports a registered Node.js that runs `%s`, and replaces it although it still exists', async (script, fault) => {
  const old = join(home, 'old-node')
  await writeFile(old, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  await run(turnOn)
  const registration = await readRegistration(await service()) ?? expect.unreachable()
  await saveRegistration(await service(), { ...registration, nodes: ['/gone/node', old, process.execPath] })
  expect(await run(showStatus)).toEqual({ code: 1, stdout: expect.stringMatching(fault) as string })
  expect((await run(turnOn)).code).toBe(0)
})

it('reports a service that was disabled with the tools of the system', async () => {
  await run(turnOn)
  enabled.clear()
  expect(await run(showStatus)).toMatchObject({ code: 1, stdout: expect.stringContaining('as enabled') as string })
})

it('refers a client to the status of autostart while the server has no API', async () => {
  const advice = async (): Promise<string> =>
    (await runInProcess(runPinswarm, ['-c', folder, 'ls'], { env: { HOME: home } })).stderr
  expect(await advice()).toContain('Start it with')
  await run(turnOn)
  expect(await advice()).toContain(`-c '${folder}' autostart status`)
})

it('refuses a folder without a server, instead of creating a cluster', async () => {
  await expect(run(turnOn, { path: join(home, 'empty') })).rejects.toThrow('there is no server in')
  expect([existsSync(join(home, 'empty')), enabled.size]).toEqual([false, 0])
})

it('refuses only those variables that change the configuration', async () => {
  const harmless = { CLUSTER_CREDENTIALS: 'ana:secret', CLUSTER_CRDT_CLUSTERNAME: 'ipfs-cluster' }
  await expect(run(turnOn, { variables: { ...harmless, CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:secret' } }))
    .rejects.toThrow('would run without CLUSTER_RESTAPI_BASICAUTHCREDENTIALS. Put')
  expect((await run(turnOn, { variables: harmless })).code).toBe(0)
})

it('keeps the server running if the session cannot manage services', async () => {
  await run(turnOn)
  await expect(run(turnOn, { system: { check: () => Promise.reject(new Error('no session')) } })).rejects.toThrow(
    'no session'
  )
  expect((await run(showStatus)).code).toBe(0)
})

it('leaves autostart off if the system refuses the service', async () => {
  await expect(run(turnOn, { system: { install: () => Promise.reject(new Error('denied')) } })).rejects.toThrow(
    'denied'
  )
  expect((await run(showStatus)).stdout).toContain('Autostart is off')
})

const refuse = (): Promise<void> => Promise.reject(new Error('denied'))

it.each([
  ['refuses the new service', { system: { install: refuse } }, 'denied'],
  ['never starts the new service', {
    system: { install: async () => {} },
    clock: { ...systemClock, sleep: async () => {} }
  }, 'has not started within a minute']
])('restores the earlier registration if the system %s', async (_, options, cause) => {
  await run(turnOn)
  await symlink(process.execPath, join(home, 'node'))
  const earlier = { folder, script: import.meta.filename, nodes: [join(home, 'node')] }
  await saveRegistration(await service(), earlier)
  const restore = vi.fn(manager.restore)
  await expect(run(turnOn, { ...options, system: { ...options.system, restore } }))
    .rejects.toThrow(new RegExp(`${cause}.*The earlier registration is restored`))
  expect(restore.mock.calls).toEqual([[await service(), Buffer.from('earlier definition')]])
  expect(await readRegistration(await service())).toEqual(earlier)
  await vi.waitFor(async () => expect((await run(showStatus)).code).toBe(0))
})

it('keeps the service for the next login if the system refuses to start it at all', async () => {
  await run(turnOn)
  await expect(run(turnOn, { system: { install: refuse, restore: refuse } })).rejects.toThrow('Autostart stays on')
  expect(enabled.size).toBe(1)
  void startSupervisor(await service())
  await vi.waitFor(async () => expect((await run(showStatus)).code).toBe(0))
})

it.each(
  [
    ['working', 0, /Autostart is on\.[^]*running in the background/],
    ['failed', 1, /needs attention[^]*its storage has failed\. Check that the disk is mounted/]
  ] as const
)('waits for the storage of a new server, and reports that it is %s', async (storage, code, text) => {
  await writeFile(join(folder, 'reports'), `${storageLine('waiting')}\n${storageLine(storage)}\n`)
  for (const command of [turnOn, showStatus]) {
    expect(await run(command)).toEqual({ code, stdout: expect.stringMatching(text) as string })
  }
  expect(await log()).not.toContain(storageLine(storage))
})

it('prints the permissions that the system withholds from the background server', async () => {
  const { stdout } = await run(turnOn, { system: { accessAdvice: ({ nodes }) => `Allow ${nodes[0]}.` } })
  expect(stdout).toContain(`Allow ${process.execPath}.`)
})

it('starts the server from the second action of a task if the registered Node.js is missing', async () => {
  await saveRegistration(await service(), { folder, script: '', nodes: [join(home, 'gone'), process.execPath] })
  void startSupervisor(await service(), '/bin/sh', true)
  await vi.waitFor(async () => expect(await phase()).toBe('running'))
})

it('does not start a supervisor again from the second action of a task', async () => {
  await saveRegistration(await service(), { folder: join(home, 'missing'), script: '', nodes: [process.execPath] })
  const { directory, log } = await service()
  const child = spawn(process.execPath, [programPath('supervisor'), directory], { argv0: 'node.exe', timeout: 20_000 })
  expect([await once(child, 'exit'), existsSync(log)]).toEqual([[0, null], false])
})
