/** Creates the computers of a suite, in a home network without a route to the outside. */
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach } from 'vitest'
import { ensureBuilt } from '../built.ts'
import type { Host } from '../network/host.ts'
import { Internet } from '../network/internet.ts'
import { pack } from '../packed.ts'
import { Computer, type System } from './computer.ts'
import { installPackage } from './installation.ts'

/** Installs the package on a host. `folder` is an empty folder for the files of that host. */
export type Setup = (host: Host, folder: string, tarball: string) => Promise<System>

/** Sets up Linux with the Node.js that runs the tests. */
export const linux: Setup = async (host, folder, tarball) => {
  const installed = await installPackage(tarball, join(folder, 'app'))
  const pinswarm = [process.execPath, join(installed, 'dist/bin/pinswarm.js')]
  return { host, home: folder, installed, pinswarm, env: { HOME: folder } }
}

/**
 * Creates one computer for each setup before the tests of a suite, and removes them afterwards. Each test starts without
 * their default data folders.
 */
export function homeNetwork<Name extends string> (setups: Readonly<Record<Name, Setup>>): (name: Name) => Computer {
  const computers = new Map<string, Computer>()
  let internet: Internet | undefined
  beforeAll(async () => {
    ensureBuilt()
    internet = await Internet.create()
    const { tarball } = pack(internet.folder)
    const lan = await internet.lan('router')
    for (const [name, setup] of Object.entries<Setup>(setups)) {
      const [host, folder] = [await lan.host(name), join(internet.folder, name)]
      await internet.assertClosed()
      await mkdir(folder)
      computers.set(name, new Computer(await setup(host, folder, tarball), internet.folder))
    }
  })
  beforeEach(async () => {
    for (const { dataFolder } of computers.values()) await rm(dataFolder, { recursive: true, force: true })
  })
  afterAll(async () => {
    for (const { system } of computers.values()) await system.shutDown?.()
    await internet?.remove()
  })
  return (name) => {
    const computer = computers.get(name)
    if (computer === undefined) throw new Error(`the computer ${name} is not set up`)
    return computer
  }
}
