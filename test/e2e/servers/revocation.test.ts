/** Checks that the other daemons enforce a revocation and a role, even if the machine's owner does not cooperate. */
import { expect, test } from 'vitest'
import { editConfig } from '../../processes.ts'
import { crash, sharedMachines } from './support.ts'

const machines = sharedMachines()

test('a revoked machine can neither read nor change files, and a reader can only read them', async () => {
  const first = await machines.start('first')
  const withSecret = await first.pinswarm('invite --with-secret')
  const [second, rogue] = [await machines.join('second', first), await machines.join('rogue', first)]
  await expect.poll(first.servers).toBe(3)
  const kept = await first.add('kept', '--wait')
  await expect.poll(rogue.files).toEqual(['kept'])
  await rogue.client.links.create({ cid: kept })
  expect(await first.pinswarm('peers rm --revoke rogue')).toContain('It created 1 private link')
  expect(await first.pinswarm('share --links')).toMatch(/kept .* rogue$/m)
  await expect(rogue.pinswarm('pin rm kept')).rejects.toThrow('lost its access')

  // The owner turns off the member list, removes the file, and also returns with the secret and a new identity.
  await rogue.stop('SIGKILL')
  await editConfig(rogue, 'cluster', { member_list_key: '' })
  await editConfig(rogue, 'consensus.crdt', { trusted_peers: ['*'] })
  await crash(second)
  const fresh = await second.add('fresh')
  const [renamed] = await Promise.all([machines.start('renamed', 'join', withSecret), rogue.start()])
  await rogue.client.unpin(kept)
  await Promise.all([rogue, renamed].map(async ({ pinswarm, files }) => {
    await expect(pinswarm(`cat ${fresh}`)).rejects.toThrow('not found')
    expect(await files()).toEqual([])
  }))
  await expect.poll(first.files).toEqual(['fresh', 'kept'])

  await first.pinswarm('peers set rogue --role reader')
  await crash(rogue)
  await expect.poll(rogue.files).toEqual(['fresh'])
  await rogue.client.unpin(fresh)
  await first.add('last')
  await expect.poll(rogue.files).toEqual(['last'])
  expect(await rogue.pinswarm('cat last')).toBe('last')
  for (const { files, pinswarm } of [first, second]) {
    await expect.poll(files).toEqual(['fresh', 'kept', 'last'])
    expect(await pinswarm('cat fresh kept')).toBe('freshkept')
  }

  // Only the role has held back the removals.
  await first.pinswarm('peers set rogue --role member --force')
  await expect.poll(first.files).toEqual(['last'])
})
