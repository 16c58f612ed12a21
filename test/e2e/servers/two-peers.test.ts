/** The main path with real daemons: the only such test in `npm test`. */
import { randomBytes } from 'node:crypto'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createPeerProcess, type PeerProcess, run } from '../../processes.ts'

const secret = randomBytes(32).toString('hex')

async function start (name: string, ...args: readonly string[]): Promise<PeerProcess> {
  const peer = await createPeerProcess({ name, secret, ipfs: 'helia' })
  onTestFinished(async () => {
    await peer.stop()
    await peer.remove()
  })
  await peer.start(args)
  return peer
}

test('a file that is added to one daemon is replicated, and can be read from the other daemon alone', async () => {
  const first = await start('first')
  const { addresses } = await (await fetch(`${first.base}/id`)).json() as { readonly addresses: readonly string[] }
  const second = await start('second', '--bootstrap', addresses.join())

  const content = randomBytes(3_000_000)
  const added = await run('ipfs-cluster-ctl', ['--host', first.host, 'add', '--local', '-Q', '-'], { stdin: content })
  expect(added.code, added.stderr).toBe(0)
  const cid = added.stdout.toString().trim()
  await vi.waitFor(async () => {
    const response = await fetch(`${second.base}/pins/${cid}?local=true`)
    const { peer_map: peers } = await response.json() as { readonly peer_map: object }
    expect(Object.values(peers)).toMatchObject([{ peername: 'second', status: 'pinned' }])
  })

  await first.stop()
  expect(first.exitCode()).toBe(0)
  const read = await second.ctl('cat', cid)
  expect(read.code, read.stderr).toBe(0)
  expect(read.stdout.equals(content)).toBe(true)
})
