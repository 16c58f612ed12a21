/** The steps of the README, on a computer beside a Linux server. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { eventually } from '../network/schedule.ts'
import type { Computer } from './computer.ts'

export async function invitationOf (computer: Computer): Promise<string> {
  const printed = await computer.run(['invite', '--uses', '1'])
  return /\beyJ[\w-]+/.exec(printed)?.[0] ?? expect.fail(`no invitation in: ${printed}`)
}

/** Adds a file of two blocks, and returns its content. */
async function addFile (computer: Computer, name: string): Promise<string> {
  const content = randomBytes(150_000).toString('hex')
  await writeFile(join(computer.system.home, name), content)
  await computer.run(['add', name])
  return content
}

/** Waits until a server reports two copies of each of these files. */
export async function waitForCopies (server: Computer, names: readonly string[]): Promise<void> {
  await eventually(async () => {
    const listed = await server.run(['ls'])
    for (const name of names) expect(listed).toMatch(new RegExp(`^${name} .* 2 +safe\\b`, 'm'))
  })
}

/** Defines the tests that every system with Node.js must pass. */
export function readmeFlow (computer: (name: 'member' | 'server') => Computer): void {
  test('runs the commands of the README, and invites a Linux server', async () => {
    const [member, server] = [computer('member'), computer('server')]
    const { installed } = member.system
    const page = await readFile(join(installed, 'docs/versions.md'), 'utf8')
    const first = await member.start()
    expect(await first.output()).toContain('/webrtc-direct/')
    expect(await member.system.host.run(['curl', '-fsSL', 'http://127.0.0.1:9094/webui/'])).toContain('<title>pinswarm')

    const published = await member.run(['publish', 'docs', '--name', 'manual'], installed)
    const version = /^Published manual as version (\w+)/m.exec(published)?.[1] ?? expect.fail(published)
    expect(await member.run(['name', 'log', 'manual'])).toContain(version)
    expect(await member.run(['cat', 'manual/versions.md'])).toBe(page)
    await member.run(['add', 'README.md'], installed)

    await server.start(['join', await invitationOf(member)])
    await waitForCopies(server, ['manual/', 'README.md'])
    await waitForCopies(member, ['manual/', 'README.md'])
    expect((await member.run(['status'])).match(/> (?:member|server) +: PINNED/g)).toHaveLength(4)

    await first.stop()
    expect(existsSync(join(member.dataFolder, 'cluster.lock'))).toBe(false)
    expect(await server.run(['cat', 'manual/versions.md'])).toBe(page)
  })

  test('joins a Linux server, and each of the two keeps the files of the other', async () => {
    const [member, server] = [computer('member'), computer('server')]
    const first = await server.start()
    const fromServer = await addFile(server, 'from-server.txt')
    const second = await member.start(['join', await invitationOf(server)])
    const fromMember = await addFile(member, 'from-member.txt')
    await waitForCopies(server, ['from-server.txt', 'from-member.txt'])

    await first.stop()
    expect(await member.run(['cat', 'from-server.txt'])).toBe(fromServer)
    await second.stop()
    await server.start()
    expect(await server.run(['cat', 'from-member.txt'])).toBe(fromMember)
  })
}
