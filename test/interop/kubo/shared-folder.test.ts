/** Lets two people change one name through a server with a real kubo. */
import { randomBytes } from 'node:crypto'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { has, needs } from '../../prerequisites.ts'
import { run } from '../../processes.ts'
import { createKubo } from '../programs.ts'
import { started, startPeer } from './daemons.ts'

describe.runIf(has('kubo'))(`a shared folder${needs('kubo')}`, { timeout: 120_000 }, () => {
  it('merges, and keeps a rescued file after all versions have been deleted', async () => {
    const kubo = await started(await createKubo())
    const { host } = await startPeer({ name: 'home', ipfs: kubo.apiPort })
    async function pinswarm (...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await run('pinswarm', ['--host', host, ...args])
      expect(code, stderr).toBe(0)
      return stdout.toString() + stderr
    }
    const [anna, ben, copy, photo] = [
      await temporaryFolder(),
      await temporaryFolder(),
      await temporaryFolder(),
      randomBytes(600_000)
    ]
    await writeFile(join(anna, 'a'), randomBytes(900_000))
    await writeFile(join(ben, 'b'), photo)
    await pinswarm('publish', anna, '--name', 'photos')
    await pinswarm('publish', ben, '--name', 'photos', '--merge')
    await pinswarm('get', '--update', 'photos', '-o', ben)
    expect((await readdir(ben)).sort()).toEqual(['.pinswarm', 'a', 'b'])

    const [pin = ''] = /photos\.rescued-[\d-]+/.exec(await pinswarm('publish', anna, '--name', 'photos')) ?? []
    await pinswarm('name', 'rm', '--yes', 'photos')
    await pinswarm('ipfs', 'gc')
    await pinswarm('get', pin, '-o', copy)
    expect(photo.equals(await readFile(join(copy, pin, 'b')))).toBe(true)
  })
})
