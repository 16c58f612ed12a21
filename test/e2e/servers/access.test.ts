/** Follows the procedures of docs/access.md and docs/security.md with real daemons. */
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest'
import { type Machine, Machines } from '../support/machines.ts'

vi.setConfig({ testTimeout: 400_000 })
const wait = { timeout: 120_000, interval: 500 }

function newMachines (): Machines {
  const machines = new Machines()
  onTestFailed(() => machines.printLogs())
  onTestFinished(async () => await machines.remove())
  return machines
}

async function threeMachines () {
  const machines = newMachines()
  const first = await machines.start('first')
  const [second, third] = [await machines.join('second', first), await machines.join('third', first)]
  await expect.poll(first.servers, wait).toBe(3)
  return { machines, first, second, third }
}

async function expectReplication (from: Machine, to: Machine, file: string): Promise<void> {
  await from.add(file, '--local', '--rmin=-1', '--rmax=-1')
  await expect.poll(to.files, wait).toContain(file)
  expect(await to.pinswarm(`cat ${file}`)).toBe(file)
}

async function restart (machine: Machine, ...args: readonly string[]): Promise<void> {
  await machine.stop()
  await machine.start(...args)
}

test('a closed cluster recovers from the permanent loss of its first machine', async () => {
  const { machines, first, second, third } = await threeMachines()
  await first.pinswarm('peers mode closed')
  await first.add('before', '--copies=3', '--wait')
  await first.stop('SIGKILL')
  await expectReplication(second, third, 'without-manager')
  await expect(second.pinswarm('peers rm --revoke first')).rejects.toThrow('peers manage')
  await expect(second.pinswarm('peers manage')).rejects.toThrow('--yes')

  const identity = await third.id()
  await second.pinswarm('peers manage --yes')
  // `third` follows the old list until it joins again.
  await expect(second.pinswarm('peers rm --revoke first')).rejects.toThrow('through third')
  await restart(third, 'join', '--yes', await second.pinswarm('invite --uses 1'))
  expect(await third.id()).toBe(identity)
  const fourth = await machines.join('fourth', second)
  await expect.poll(third.roles, wait).toEqual({
    first: 'revoked',
    second: 'manager',
    third: 'member',
    fourth: 'member'
  })
  await expectReplication(third, fourth, 'after')
  await expect.poll(fourth.files, wait).toEqual(['after', 'before', 'without-manager'])
  expect(await fourth.pinswarm('cat before')).toBe('before')

  // With a copy of the key, no machine has to restart or join again.
  await second.stop('SIGKILL')
  await copyFile(join(second.folder, 'manager.key'), join(third.folder, 'manager.key'))
  await third.pinswarm('peers set fourth --role reader')
  await expect.poll(fourth.roles, wait).toMatchObject({ third: 'manager', fourth: 'reader' })
  await expect(fourth.pinswarm('pin rm before')).rejects.toThrow(/reader|member/)
})

test('changing the secret locks out a machine that keeps running', async () => {
  const { first, second, third } = await threeMachines()
  const secret = await first.pinswarm('secret rotate')
  await restart(first)
  await second.pinswarm('secret rotate -s', secret)
  await restart(second)
  await expectReplication(first, third, 'during')
  for (const machine of [first, second]) {
    await machine.pinswarm('secret finish')
    await restart(machine)
  }
  await third.pinswarm('pin rm --no-status during')
  await expect.poll(() => first.log() + second.log(), wait).toContain('different cluster secret')
  await expectReplication(first, second, 'after')
  await expect.poll(first.servers, wait).toBe(2)
  expect([await first.files(), await third.files()]).toEqual([['after', 'during'], []])
})

test.runIf(process.platform === 'linux')('a terminal asks before the mode changes, and shows the roles', async () => {
  const machines = newMachines()
  const first = await machines.start('first')
  const second = await machines.start('second', 'join', await first.pinswarm('invite --with-secret'))
  await expect.poll(first.roles, wait).toHaveProperty('second')
  expect(await first.onTerminal('peers mode closed', 'm\nn\n')).toMatch(/second \(online\).*nothing was changed/s)
  expect(await first.pinswarm('peers mode restricted --unlisted second')).toContain('is now restricted')
  expect(await first.onTerminal('peers mode closed', 'what\nr\ny\n')).toContain('is now closed')
  await second.stop()
  expect(await first.onTerminal('peers rm --force second')).toContain(`peers rm --revoke ${await second.id()}`)
  expect(await first.onTerminal('peers ls')).toMatch(/second +reader/)
})
