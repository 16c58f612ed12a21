import { expect, it, vi } from 'vitest'
import { startGoVoter } from './go-startup.ts'

const panic = 'panic: runtime error\ngithub.com/libp2p/go-libp2p-gorpc.(*Client).makeCall(0x0, 0xc000)'

/** Returns a peer whose first starts each log one of `outputs` and fail. */
function crashing (...outputs: string[]) {
  let log = ''
  const start = vi.fn(async () => {
    if (outputs.length === 0) return
    log += outputs.shift()
    throw new Error('exited with 2')
  })
  return { start, log: () => log }
}

it('starts a Go peer again each time that a Go leader made it panic', async () => {
  const peer = crashing(panic, panic)
  await startGoVoter(peer, async () => false)
  expect(peer.start).toHaveBeenCalledTimes(3)
})

it.for([[true, false], [false, true]])('fails if pinswarm led before (%s) or after (%s) the panic', async (leads) => {
  await expect(startGoVoter(crashing(panic), async () => leads.shift() === true)).rejects.toThrow('was the leader')
})

it('fails after any other crash', async () => {
  await expect(startGoVoter(crashing(panic, 'panic: other'), async () => false)).rejects.toThrow('exited with 2')
})
