/** Tests the commands on an encrypted name to which a server that was apart has added plaintext. */
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { Family } from '../../../folders/family.ts'

it('keeps the encrypted version current, and says how to erase the plaintext', async () => {
  const family = await Family.start()
  const [anna, ben] = [await family.person(0), await family.person(1)]
  const key = join(dirname(anna.folder), 'key')
  const recipient = (await anna.run('keygen', key)).stdout.trim()
  await family.disconnect(1)
  await Promise.all([anna.write({ a: 'encrypted' }), ben.write({ b: 'plain' })])
  await anna.publish('--encrypt-to', recipient, '--copies', '1')
  await ben.publish('--copies', '1')
  await family.reconnect()
  const { current, conflicts } = await family.state(1)
  expect(Object.values(await family.files('photos', 1, '--identity', key))).toEqual(['encrypted'])

  for (const command of [['pin', 'rm', current.cid], ['rm', `photos@${current.cid.slice(-6)}`, '--yes']]) {
    expect((await ben.run(...command)).stderr).toContain('would no longer be encrypted')
  }
  const commands = Array.from(
    (await ben.succeed('status', 'photos')).matchAll(/"pinswarm ([^"]+)"/g),
    ([, line]) => line
  )
  expect(commands).toEqual([`pin rm ${conflicts[0]?.cid}`, `pin erase ${conflicts[0]?.cid}`])
  for (const line of commands) await ben.succeed(...line?.split(' ') ?? [])
  expect(await ben.succeed('status', 'photos')).not.toContain('plaintext')
  expect((await family.state(0)).versions).toEqual([current])
}, 60_000)
