/** Adds files while the other server is suspended, so that its connection stays open and nothing responds. */
import { expect, test } from 'vitest'
import { sharedMachines } from './support.ts'

const machines = sharedMachines()

test('an add succeeds without a suspended server, but does not call the file safe', async () => {
  const home = await machines.start('home')
  const laptop = await machines.join('laptop', home)
  await expect.poll(home.servers).toBe(2)
  await home.add('before', '--wait', '--copies', '2')

  process.kill(laptop.pid() ?? expect.unreachable(), 'SIGSTOP')
  await home.add('during')
  await expect(home.add('during', '--wait')).rejects.toThrow(/exited with 4: .*1 of 2 copies, because laptop is/s)
})
