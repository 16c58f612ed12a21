/** Opens the files that a released version has written to the home folder of its user. */
import { createHash } from 'node:crypto'
import { existsSync, globSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { systemdUnit } from '../../../../node/autostart/systemd-unit.ts'
import { showStatus, turnOff } from '../../../../node/commands/service/autostart.ts'
import { folderAt } from '../../../../node/folder/folder.ts'
import { createLogger } from '../../../../node/observations/logger.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { runPinswarm } from '../../commands/run-pinswarm.ts'
import { startServer } from '../cluster/open.ts'
import { identityOf } from './file-identity.ts'
import { photo } from './manifest.ts'
import { type Archive, openArchive, versions } from './open.ts'

/** Replaces the paths in a text, as if the release had written it where the archive was extracted. */
const inPlace = ({ at, root }: Archive, text: string): string =>
  text.replaceAll(root, JSON.stringify(at()).slice(1, -1))

const findFile = ({ at }: Archive, pattern: string): string =>
  at(globSync(pattern, { cwd: at() })[0] ?? expect.unreachable())

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')

describe.for(versions)('the home folder of version %s', (version) => {
  it('has a cache from which publish takes the CID of an unchanged file', async () => {
    const archive = await openArchive(version)
    const { at } = archive
    // The file has other bytes than the published one, which only a read can notice.
    await mkdir(at('photos'))
    await writeFile(at('photos', photo.name), photo.text.toUpperCase())
    const cache = findFile(archive, `home/.cache/pinswarm/publish/${'[0-9a-f]'.repeat(64)}`)
    const [checksum, ...lines] = (await readFile(cache, 'utf8')).split('\n')
    expect(checksum).toBe(sha256(lines.join('\n')))
    const text = inPlace(archive, lines.join('\n')).replace(archive.photo, await identityOf(at('photos', photo.name)))
    await writeFile(cache, `${sha256(text)}\n${text}`)

    // The cache is used only for files that are older than a minute.
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 70_000, shouldAdvanceTime: true })
    onTestFinished(() => void vi.useRealTimers())
    await startServer(at('publisher'))
    const publish = async (...flags: string[]): Promise<unknown> => {
      const env = { HOME: at('home'), IPFS_CLUSTER_PATH: at('publisher') }
      const { stdout } = await runInProcess(runPinswarm, [
        '--enc',
        'json',
        'publish',
        at('photos'),
        '--name',
        'photos',
        ...flags
      ], { env })
      return JSON.parse(stdout)
    }
    expect([await publish(), await publish('--full')]).toMatchObject([{ changed: false }, { changed: true }])
  })

  it('has an autostart that is found, and that can be turned off', async () => {
    const archive = await openArchive(version)
    const { at } = archive
    const registration = findFile(archive, 'home/.local/state/pinswarm/*/registration.json')
    const unit = findFile(archive, 'home/.local/state/pinswarm/*/*.service')
    await writeFile(registration, inPlace(archive, await readFile(registration, 'utf8')))
    const enabled = new Set([basename(unit)])
    const run = async (_: string, ...[, action, name = '']: string[]): Promise<string> => {
      if (action === 'disable') enabled.delete(name)
      return enabled.has(name) ? 'enabled' : ''
    }
    const [environment, printed] = [{ HOME: at('home') }, [] as string[]]
    const manager = systemdUnit({ run, environment, user: { username: 'ada', uid: 1000 } })
    const out = (text: string): void => void printed.push(text)
    const context = {
      folder: folderAt(at('publisher')),
      environment,
      logger: createLogger({ write: () => {} }),
      out,
      err: out,
      columns: undefined
    }

    await showStatus(context, manager)
    // The archive contains neither the package nor Node.js.
    for (const line of [
      'Autostart is on',
      `Log      ${dirname(unit)}`,
      `pinswarm has moved: ${at('package/dist/bin/supervisor.js')}`,
      `Node.js has moved: ${at('bin/node')}`
    ]) expect(printed.join('')).toContain(line)
    await turnOff(context, manager)
    expect([enabled.size, existsSync(registration), existsSync(unit)]).toEqual([0, false, false])
  })
})
