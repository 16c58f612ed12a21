/** Runs this version in one cluster with the earlier releases, each on its own version of Node.js. */
import { readlink } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { has, needs } from '../../../prerequisites.ts'
import { buildRelease } from '../../../releases.ts'
import { Machines } from '../../support/machines.ts'
import { eventually } from '../../support/servers.ts'

describe.runIf(has('history'))(`servers of 0.6.0, 0.7.0 and this version${needs('history')}`, () => {
  test("store and read each other's files", { timeout: 1_200_000 }, async (t) => {
    const machines = new Machines()
    t.onTestFailed(() => machines.printLogs())
    t.onTestFinished(async () => await machines.remove())
    const startRelease = async (release: '0.6.0' | '0.7.0', ...args: readonly string[]) => {
      const [machine, programs] = [await machines.create(release), await buildRelease(release)]
      machine.install(programs)
      await machine.start(...args)
      expect(await readlink(`/proc/${machine.pid()}/exe`)).toBe(join(programs, 'node'))
      return machine
    }
    const last = await startRelease('0.7.0')
    const current = await machines.start('current', 'join', (await last.invite()).trim())
    const all = [last, current, await startRelease('0.6.0', 'join', (await last.invite()).trim())]
    for (const machine of all) await eventually(async () => expect(await machine.servers()).toBe(3))

    const cids = new Map<string, string>()
    for (const { name, add } of all) cids.set(await add(name, '--local', '--wait'), name)
    for (const machine of all) {
      for (const [cid, name] of cids) expect(await machine.pinswarm(`cat ${cid}`)).toBe(name)
      await eventually(async () => void await machine.pinswarm('health replication'))
    }
  })
})
