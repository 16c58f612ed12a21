/** Tests a cluster in which one peer's disk is full. */
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess, idOf } from '../../processes.ts'
import { mountSmall } from '../../small-file-system.ts'

const wait = { timeout: 60_000, interval: 250 }

test('allocates new pins to the peers with free space, and fails an add that needs the peer with the full disk', async (context) => {
  const small = await mkdtemp(join(tmpdir(), 'pinswarm-full-disk-'))
  if (!mountSmall(small, 32)) {
    await rm(small, { recursive: true })
    context.skip('this user is not allowed to mount a small file system')
  }
  const secret = randomBytes(32).toString('hex')
  const env = { CLUSTER_REPLICATIONFACTORMIN: '2', CLUSTER_REPLICATIONFACTORMAX: '2', CLUSTER_DISK_METRICTTL: '2s' }
  const peers: PeerProcess[] = []
  try {
    for (const name of ['alpha', 'beta', 'small']) {
      peers.push(
        await createPeerProcess({ name, secret, ipfs: 'helia', env, ...name === 'small' ? { folder: small } : {} })
      )
    }
    const [alpha, beta, full] = peers
    if (alpha === undefined || beta === undefined || full === undefined) throw new Error('expected three peers')
    await alpha.start()
    const { addresses } = await idOf(alpha)
    for (const peer of [beta, full]) await peer.start(['--bootstrap', addresses[0] ?? ''])
    const freeSpace = async (): Promise<string> => await alpha.ctlInProcess('health', 'metrics', 'freespace')
    await vi.waitFor(async () => {
      expect((await freeSpace()).trim().split('\n')).toHaveLength(3)
    }, wait)

    spawnSync('dd', ['if=/dev/zero', `of=${join(small, 'ballast')}`, 'bs=1M', 'count=31'])
    await vi.waitFor(async () => {
      expect((await freeSpace()).trim().split('\n')).toHaveLength(2)
    }, wait)
    const { id: fullId } = await idOf(full)
    for (let number = 0; number < 4; number++) {
      await writeFile(join(alpha.folder, 'new'), randomBytes(1000))
      const added = await alpha.ctl('add', '-Q', join(alpha.folder, 'new'))
      expect(added.code, added.stderr).toBe(0)
      expect(await alpha.ctlInProcess('--enc', 'json', 'pin', 'ls', added.stdout.toString().trim())).not
        .toContain(fullId)
    }

    // Now test a disk that fills up during an add, after the peer has reported free space.
    await rm(join(small, 'ballast'))
    await vi.waitFor(async () => {
      expect((await freeSpace()).trim().split('\n')).toHaveLength(3)
    }, wait)
    await writeFile(join(alpha.folder, 'large'), randomBytes(40 * 2 ** 20))
    const added = await alpha.ctl('add', '--allocations', fullId, join(alpha.folder, 'large'))
    expect(added.code).not.toBe(0)
    expect(added.stdout.toString() + added.stderr).toMatch(
      new RegExp(`stored on 1 of at least 2 peers\\. Missing on small \\(${fullId}\\): .*(ENOSPC|no space left)`)
    )
  } finally {
    await Promise.all(peers.map(async (peer) => {
      await peer.stop()
    }))
    spawnSync('umount', ['--lazy', small])
    await Promise.all([
      rm(small, { recursive: true, force: true }),
      ...peers.map(async (peer) => {
        await peer.remove()
      })
    ])
  }
})
