/** Tests what the service managers write and run. The tools of the systems are mocks. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { launchdAgent } from '../../../node/autostart/launchd-agent.ts'
import { type Registration, type Service, serviceAt } from '../../../node/autostart/registration.ts'
import { scheduledTask } from '../../../node/autostart/scheduled-task.ts'
import { type ManagerComponents, toolRunner } from '../../../node/autostart/service-manager.ts'
import { systemdUnit } from '../../../node/autostart/systemd-unit.ts'

let home = ''
let service: Service
let calls: string[] = []
const name = 'pinswarm-0123abcd'

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'pinswarm-managers-'))
  service = serviceAt(join(home, '0123abcd'))
  await mkdir(service.directory)
  calls = []
})
afterEach(async () => await rm(home, { recursive: true, force: true }))

/** Returns components whose tools respond with the first output whose key is part of the command line. */
const components = (outputs: Readonly<Record<string, string | Error>> = {}): ManagerComponents => ({
  environment: { HOME: home, USERDOMAIN: 'PC' },
  user: { username: 'ana', uid: 501 },
  run: (...words) => {
    calls.push(words.join(' '))
    const [, output = ''] = Object.entries(outputs).find(([key]) => words.join(' ').includes(key)) ?? []
    return output instanceof Error ? Promise.reject(output) : Promise.resolve(output)
  }
})

const registration: Registration = {
  folder: '/data/100% <mine> & more\n',
  script: '/opt/"a" & $b\\100%/supervisor.js',
  nodes: ['/opt/node 24/bin/node', '/usr/local/bin/node']
}

describe('systemd', () => {
  const unit = (): string => join(service.directory, `${name}.service`)

  it('enables a unit that looks for Node.js at each start, with escaped paths', async () => {
    await systemdUnit(components()).install(service, registration)
    const lines = (await readFile(unit(), 'utf8')).split('\n')
    expect(lines).toContain('Environment="PATH=/opt/node 24/bin:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"')
    expect(lines).toContain(
      String.raw`ExecStart=/usr/bin/env node "/opt/\"a\" & $$b\\100%%/supervisor.js" "${service.directory}"`
    )
    expect(calls).toEqual([`systemctl --user enable ${unit()}`, `systemctl --user restart ${name}.service`])
  })

  it.runIf(spawnSync('systemd-analyze', ['--version']).status === 0)(
    'writes a unit that systemd accepts [skipped where absent: systemd-analyze]',
    async () => {
      await systemdUnit(components()).install(service, registration)
      const { status, stdout, stderr } = spawnSync('systemd-analyze', ['verify', '--man=no', unit()], {
        encoding: 'utf8'
      })
      expect([status, stdout + stderr]).toEqual([0, ''])
    }
  )

  it.each([['Linger=yes\n', true], ['Linger=no\n', false], [new Error('no logind'), false]])(
    'starts at boot only if the user lingers (%j)',
    async (loginctl, expected) => {
      expect(await systemdUnit(components({ loginctl })).startsAtBoot(service)).toBe(expected)
    }
  )

  it('writes a unit without a sandbox, which ends the processes of jobs with the supervisor', async () => {
    await systemdUnit(components()).install(service, registration)
    const text = await readFile(unit(), 'utf8')
    expect(text).toContain('\nKillMode=mixed\n')
    expect(text).not.toMatch(/^(?:Protect|Private|Restrict|ReadOnly|Inaccessible|SystemCall)/m)
  })

  it('explains a session without systemd', async () => {
    const { check } = systemdUnit({ ...components(), run: toolRunner({ PATH: home }) })
    await expect(check()).rejects.toThrow(/systemctl is not installed.*not through su or sudo/)
  })
})

describe('launchd', () => {
  it('loads an agent that restarts after a failure, and removes it', async () => {
    const file = join(home, `Library/LaunchAgents/${name}.plist`)
    const agent = launchdAgent(components({ bootout: new Error('not loaded'), print: 'state = running' }))
    await agent.install(service, registration)
    const text = await readFile(file, 'utf8')
    expect(text).toContain('<string>/opt/"a" &amp; $b\\100%/supervisor.js</string>')
    expect(text).toContain('<key>SuccessfulExit</key><false/>')
    expect(calls.slice(1)).toEqual([`launchctl enable gui/501/${name}`, `launchctl bootstrap gui/501 ${file}`])
    expect(await agent.isEnabled(service)).toBe(true)
    await agent.uninstall(service)
    expect([existsSync(file), await agent.isEnabled(service)]).toEqual([false, false])
    expect(existsSync(join(service.directory, 'pinswarm'))).toBe(false)
  })

  it('replaces the agent of 0.6.0 with an unthrottled one named pinswarm, which becomes Node.js', async () => {
    const file = join(home, `Library/LaunchAgents/${name}.plist`)
    await mkdir(dirname(file), { recursive: true })
    await writeFile(file, '<array><string>/usr/bin/env</string><string>node</string></array>')
    const script = join(home, 'my script.cjs')
    await writeFile(script, 'console.log(process.pid, process.argv[2])')
    await launchdAgent(components()).install(service, { ...registration, script, nodes: [process.execPath] })
    const text = await readFile(file, 'utf8')
    expect(text).toContain('<key>ProcessType</key><string>Interactive</string>')
    expect(text).not.toContain('AbandonProcessGroup')
    const [program = '', ...args] = /<array><string>(.*)<\/string><\/array>/.exec(text)?.[1]?.split('</string><string>')
      ?? []
    const env = { PATH: /PATH<\/key><string>(.*?)</.exec(text)?.[1] }
    const { pid, stdout } = spawnSync(program, args, { env, encoding: 'utf8' })
    expect([basename(program), stdout]).toEqual(['pinswarm', `${pid} ${service.directory}\n`])
  })

  it('names the privacy settings, and the program that needs them', () => {
    expect(launchdAgent(components()).accessAdvice?.(registration))
      .toMatch(/Local Network.*Full Disk Access:\n {2}\/opt\/node 24\/bin\/node$/)
  })
})

it.each([
  ['systemd', systemdUnit, 'systemctl --user restart'],
  ['launchd', launchdAgent, 'launchctl bootstrap'],
  ['Task Scheduler', scheduledTask, 'schtasks /Run']
])('restores and starts the definition of an earlier release in %s', async (_, create, start) => {
  const [manager, earlier] = [create(components()), Buffer.from('written by 0.6.0')]
  expect(await manager.definition(service)).toBeUndefined()
  await manager.restore(service, earlier)
  await expect(create(components({ [start]: new Error('denied') })).install(service, registration)).rejects.toThrow()
  expect(await manager.definition(service)).not.toEqual(earlier)
  calls = []
  await manager.restore(service, earlier)
  expect([await manager.definition(service), calls.at(-1)]).toEqual([earlier, expect.stringContaining(start)])
})

describe('Task Scheduler', () => {
  const onWindows = { ...registration, script: 'C:\\José & co\\supervisor.js', nodes: ['C:\\Program Files\\node.exe'] }
  const creations = (): string[] => calls.filter((call) => call.includes('/Create'))

  it('creates a task for the user, without a window or a time limit, that falls back to the PATH', async () => {
    const file = join(service.directory, 'task.xml')
    await scheduledTask(components({ '/End': new Error('no such task') })).install(service, onWindows)
    const text = await readFile(file, 'utf16le')
    expect(text).toMatch(/^\uFEFF<\?xml/)
    expect(text).toMatch(/<LogonTrigger>\s*<UserId>PC\\ana</)
    expect(text).toContain('<ExecutionTimeLimit>PT0S<')
    expect(text).toContain('100% &lt;mine&gt; &amp; more')
    expect([...text.matchAll(/<Arguments>(.*)</g)].map(([, words]) => words)).toEqual(
      ['C:\\Program Files\\node.exe', 'node.exe'].map((node) =>
        `--headless "${node}" "C:\\José &amp; co\\supervisor.js" "${service.directory}"`
      )
    )
    expect(calls.slice(-2)).toEqual([
      `schtasks /Create /TN ${name} /XML ${join(service.directory, 'new-task.xml')} /F`,
      `schtasks /Run /TN ${name}`
    ])
  })

  it('keeps a task that the user has made start at boot, unless a path has changed', async () => {
    const task = scheduledTask(components({ '/Query': '<Task><BootTrigger /><LogonType>Password</LogonType></Task>' }))
    await task.install(service, onWindows)
    await task.install(service, onWindows)
    expect([creations().length, await task.startsAtBoot(service)]).toEqual([1, true])
    await task.install(service, { ...onWindows, nodes: ['D:\\node.exe'] })
    expect(creations()).toHaveLength(2)
  })

  it('starts a task that it may not replace, and tries to replace it again later', async () => {
    const task = scheduledTask(components({ '/Query': '<Task>' }))
    await task.install(service, onWindows)
    const earlier = await task.definition(service) ?? expect.fail('no definition')
    const refusing = scheduledTask(components({ '/Query': '<Task>', '/Create': new Error('Access is denied') }))
    const moved = { ...onWindows, nodes: ['D:\\node.exe'] }
    await expect(refusing.install(service, moved)).rejects.toThrow('denied')
    await expect(refusing.install(service, moved)).rejects.toThrow('denied')
    await refusing.restore(service, earlier)
    expect(calls.at(-1)).toBe(`schtasks /Run /TN ${name}`)
  })

  it.each([['WORKGROUP', 'LAPTOP'], ['workgroup', 'LAPTOP'], ['OFFICE', 'OFFICE']])(
    'names an account that exists if USERDOMAIN is %s',
    async (domain, expected) => {
      const environment = { USERDOMAIN: domain, COMPUTERNAME: 'LAPTOP' }
      await scheduledTask({ ...components(), environment }).install(service, onWindows)
      const text = await readFile(join(service.directory, 'task.xml'), 'utf16le')
      expect(text.match(/(?<=<UserId>)[^<]+/g)).toEqual([`${expected}\\ana`, `${expected}\\ana`])
    }
  )

  it.each(['<Task><Enabled>false</Enabled></Task>', new Error('no such task')])(
    'creates a disabled or deleted task again (%s)',
    async (definition) => {
      const task = scheduledTask(components({ '/Query': definition }))
      await task.install(service, onWindows)
      expect([await task.isEnabled(service), await task.startsAtBoot(service)]).toEqual([false, false])
      await task.install(service, onWindows)
      expect(creations()).toHaveLength(2)
    }
  )
})
