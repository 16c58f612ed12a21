/** Runs the commands of a laptop that is used while the server at home is out of reach. */
import { expect, test, vi } from 'vitest'
import { createWithGateway, sharedMachines } from './support.ts'

const machines = sharedMachines()

test('an offline add makes no file public again, and an offline unshare is applied later', async () => {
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
  await expect(home.pinswarm('unshare removed')).rejects.toThrow('A gateway on laptop may still serve it')
  await home.pinswarm(`pin rm ${removed}`)
  await home.stop()

  await laptop.start()
  await laptop.add('removed')
  await expect(laptop.pinswarm(`pin set --set-name other ${kept}`)).rejects.toThrow('pinswarm peers rm')
  await expect(laptop.pinswarm('unshare kept')).rejects.toThrow(
    /exited with 1: .*A gateway on home may still serve it/s
  )

  await home.start()
  await expect.poll(home.files, { timeout: 180_000 }).toEqual(['kept', 'removed'])
  for (const cid of [removed, kept]) await expect.poll(async () => (await home.visit(`/ipfs/${cid}`)).status).toBe(404)
})
