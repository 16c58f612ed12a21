/** Runs the commands of a laptop that is used while the server at home is out of reach. */
import { expect, test, vi } from 'vitest'
import { run } from '../../processes.ts'
import { crash, createWithGateway, sharedMachines } from './support.ts'

const machines = sharedMachines()

test('a laptop that is away refuses nothing, and makes nothing public again', async () => {
  const [home, laptop] = [await createWithGateway(machines, 'home'), await machines.create('laptop')]
  await home.start()
  await laptop.start('join', await home.invite())
  for (const { client } of [home, laptop]) await expect.poll(async () => await client.members()).toHaveLength(2)
  const [removed, kept] = [await home.add('removed', '--wait'), await home.add('kept', '--wait')]
  for (const name of ['removed', 'kept']) await home.pinswarm(`share ${name}`)
  await vi.waitFor(async () => {
    for (const cid of [removed, kept]) {
      expect((await laptop.client.pinGet(cid)).metadata).toHaveProperty(['pinswarm.share'])
    }
  })
  await laptop.stop()
  await crash(home)
  // Even after a restart, the server knows that the laptop has no gateway.
  const { code, stderr } = await run('pinswarm', ['unshare', 'removed'], { env: home.env })
  expect([code, stderr]).toEqual([
    0,
    expect.stringContaining('Any private link that laptop created while out of reach')
  ])
  await home.pinswarm(`pin rm ${removed}`)
  await home.stop('SIGKILL')

  await laptop.start()
  await laptop.add('removed')
  await laptop.pinswarm(`pin set --set-name other ${kept}`)
  await expect(laptop.pinswarm('unshare other')).rejects.toThrow(/exited with 1: .*a gateway on home may serve it/s)
  await laptop.stop()
  const exported = (await laptop.pinswarm('service state export')).trim().split('\n')
  expect(exported.filter((line) => line.includes('pinswarm.share'))).toEqual([expect.stringContaining(removed)])

  await laptop.start()
  await home.start()
  await expect.poll(home.files, { timeout: 180_000 }).toEqual(['other', 'removed'])
  expect((await home.visit(`/ipfs/${removed}`)).status).toBe(404)
  await expect.poll(async () => (await home.visit(`/ipfs/${kept}`)).status).toBe(404)
  await home.pinswarm('share removed')
  await expect.poll(async () => (await home.visit(`/ipfs/${removed}`)).status).toBe(200)

  await vi.waitFor(async () =>
    expect((await laptop.client.pinGet(removed)).metadata).toHaveProperty(['pinswarm.share'])
  )
  await home.stop()
  const removal = await run('pinswarm', ['rm', 'removed'], { env: laptop.env })
  expect([removal.code, removal.stderr]).toEqual([0, expect.stringContaining('This has not reached home yet')])
})
