import { expect, it } from 'vitest'
import { Family } from '../../../folders/family.ts'

it('status lists a name for as long as it has a conflict', async () => {
  const family = await Family.start()
  const [anna, ben] = [await family.person(0), await family.person(1)]
  await anna.put('a', 'one')
  await family.disconnect(1)
  await anna.put('b', 'two')
  await ben.put('c', 'three')
  await family.reconnect()
  expect(await anna.succeed('status', '--summary')).toMatch(/conflict.*\n {2}photos\n.*name log NAME/s)
  await anna.put('d', 'four')
  expect(await anna.succeed('status', '--summary')).not.toContain('conflict')
})
