import { readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { expect, test } from 'vitest'
import { Spool } from '../../../node/http/spool.ts'

const filesNow = async (): Promise<readonly string[]> =>
  (await readdir(tmpdir())).filter((name) => /^pinswarm-[\da-f]{8}-/.test(name))

test('a spool buffers bytes in memory and in a temporary file, and returns them in order during writes', async () => {
  const spool = new Spool({ maxHeld: 100_000 })
  let [wanted, got] = ['', '']
  const take = async (): Promise<number> => {
    const bytes = await spool.take()
    got += Buffer.from(bytes).toString()
    return bytes.length
  }
  for (let index = 0; index < 30_000; index++) {
    const line = `${index} ${'x'.repeat(index % 40)}\n`
    wanted += line
    await spool.push(Buffer.from(line))
    if (index % 4000 === 0) await take()
  }
  while (await take() > 0);
  expect(got === wanted).toBe(true)
  await spool.push(Buffer.from('more'))
  expect(Buffer.from(await spool.take()).toString()).toBe('more')
  expect(await filesNow()).toEqual([])
  await spool.close()
  await spool.push(Buffer.alloc(200_000))
  expect((await spool.take()).length).toBe(0)
})
