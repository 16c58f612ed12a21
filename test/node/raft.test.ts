/** Tests Raft with real processes, folders and disks. */
import { mkdir, readdir, readFile, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { folderAt } from '../../node/folder/folder.ts'
import { RaftFolder } from '../../node/raft/raft-folder.ts'
import { silentLogger } from '../../src/base/component.ts'
import { defaultsOf } from '../../src/config/schema/schema.ts'
import { raftSchema } from '../../src/config/sections/raft.ts'
import { foundingState } from '../../src/pinset/consensus/raft/core/messages.ts'
import type { LoadedLog } from '../../src/pinset/consensus/raft/log-store.ts'
import { openStoredRaft } from '../../src/pinset/consensus/raft/stored-raft.ts'
import { freshCid } from '../bench/load/load.ts'
import { mountSmallDisk } from '../chaos/processes/small-disk.ts'
import { pieces } from '../fuzz/decoder.ts'
import { freePort } from '../ports.ts'
import { createPeerProcess, run } from '../processes.ts'
import { checkHistory } from '../runs/raft/history.ts'
import { eventually, raftOf, startReady } from '../runs/raft/processes.ts'
import { expectEverywhere, openProcesses, pinAt, pinOnce, shortLog } from '../src/pinset/consensus/raft/under-test.ts'
import { temporaryFolder } from './temporary-folder.ts'

describe('Raft peer processes', { timeout: 300_000 }, () => {
  it('keep the pinset linearizable while they are killed, paused and partitioned', async () => {
    const cluster = openProcesses(shortLog)
    await cluster.found(['ours', 'ours', 'ours'], { canPart: true })
    const verdict = await checkHistory(cluster, {
      operations: 1500,
      faults: 3,
      seed: 1,
      isConfirmed: true,
      log: () => {}
    })
    expect(verdict.wrong).toEqual([])
    expect(verdict.reads).toBeGreaterThan(300)
  })

  it('join by invitation, recover from a lost quorum, and migrate the pinset to CRDT and back', async () => {
    const cluster = openProcesses()
    const first = await cluster.create('ours')
    await startReady(first)
    const cids = [await pinAt(first, 'name=kept&meta-a=1')]

    const second = await createPeerProcess({ name: 'second', secret: cluster.secret, ipfs: 'helia' })
    onTestFinished(second.remove)
    onTestFinished(async () => await second.stop('SIGKILL'))
    const service = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await run('ipfs-cluster-service', args, { env: second.env })
      expect(code, stderr).toBe(0)
      return stdout.toString()
    }
    await service('join', '--yes', /eyJ\S+/.exec(await first.service('invite'))?.[0] ?? '')
    await startReady(second)
    expect(await (await fetch(`${second.base}/history`)).text()).not.toContain('Added “kept”')
    cids.push(await pinAt(second))
    expect((await second.ctl('health', 'raft')).stdout.toString()).toContain(
      'of 2 voters are reachable, and a majority is 2'
    )
    expect((await second.ctl('health', 'raft')).stdout.toString().match(/last entry: term \d+, index/g)).toHaveLength(2)
    await second.stop('SIGKILL')
    await first.stop('SIGKILL')
    expect(await first.service('state', 'raft', 'info')).toMatch(/^Last entry: term \d+, index \d+\nPins: 2\n/)

    const file = join(first.folder, 'pins.json')
    const exported = await first.service('state', 'export')
    await writeFile(file, exported)
    await service('init', '--force', '--ipfs', 'helia')
    await service('state', 'import', '--force', file)
    expect(await service('state', 'export')).toBe(exported)
    await writeFile(join(first.folder, 'peerstore'), '')
    await first.service('state', 'import', '--force', file)
    await writeFile(file, `${exported}{"cid":`)
    await expect(first.service('state', 'import', '--force', file)).rejects.toThrow('importing state')
    expect(await first.service('state', 'export')).toBe(exported)
    await expect(first.service('state', 'crdt', 'info')).rejects.toThrow('only be run on peers initialized with crdt')
    await startReady(first)
    await expectEverywhere([first], [...cids, await pinAt(first)])

    await service('init', '--force', '--ipfs', 'helia', '--consensus', 'raft')
    await service('state', 'cleanup', '--force')
    await startReady(second, ['--bootstrap', first.address, '--leave'])
    expect((await second.ctl('pin', 'ls')).stdout.toString().trim().split('\n')).toHaveLength(3)
    // A peer that holds content leaves only once it has the ping of another holder.
    await eventually(async () => (await (await fetch(`${second.base}/monitor/metrics/ping`)).text()).includes('ours-0'))
    await second.stop()
    expect((await readdir(second.folder)).filter((name) => name.includes('.old.'))).toEqual([
      'raft.old.0',
      'raft.old.1'
    ])
    expect((await raftOf(first)).voters).toHaveLength(1)
    const backup = await run('ipfs-cluster-service', ['state', 'export'], {
      env: { ...second.env, CLUSTER_RAFT_DATAFOLDER: 'raft.old.1' }
    })
    expect(backup.stdout.toString()).toBe(exported)
  })

  it('refuse to start with a damaged log, and report the pin count and how to recover', async () => {
    const peer = await createPeerProcess({
      name: 'damaged',
      secret: 'ab'.repeat(32),
      ipfs: 'helia',
      consensus: 'raft',
      env: { CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/udp/${await freePort()}/webrtc-direct` }
    })
    onTestFinished(peer.remove)
    onTestFinished(async () => await peer.stop('SIGKILL'))
    await startReady(peer)
    await pinAt(peer)
    await peer.stop()
    await writeFile(join(peer.folder, 'raft/LOST-WRITES'), '')
    const { code, stderr } = await run('ipfs-cluster-service', ['daemon'], { env: peer.env })
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/is damaged.* 1 file: .*`state export.*docs\/raft\.md\n$/)
    ])
    const cleanup = await run('ipfs-cluster-service', ['state', 'cleanup'], { env: peer.env })
    expect(cleanup.stderr).toContain('This server has 1 file. To keep a copy, run `state export')
  })

  it('refuse pins on a full disk, and accept them again when space is freed', async ({ skip }) => {
    const disk = await mountSmallDisk() ?? skip('no permission to mount a file system')
    onTestFinished(disk.remove)
    const peer = await openProcesses().create('ours', { CLUSTER_RAFT_DATAFOLDER: join(disk.folder, 'raft') })
    await startReady(peer)
    const cids = [await pinAt(peer)]
    await disk.fill()
    await expect(async () => {
      while (cids.length < 1000) cids.push(await pinOnce(peer.base, freshCid()))
    }).rejects.toThrow('no space left')
    await disk.free()
    cids.push(await pinAt(peer))
    await peer.stop('SIGKILL')
    await startReady(peer)
    await expectEverywhere([peer], cids)
  })
})

describe('the Raft folder', () => {
  const log = silentLogger.forComponent('')

  async function newFolder (): Promise<RaftFolder> {
    const path = await temporaryFolder()
    return new RaftFolder(folderAt(path), { ...defaultsOf(raftSchema), backupsRotate: 2 }, log)
  }

  /** Writes two entries, corrupts the log file, and opens the store twice. */
  async function afterCorruption (corrupt: (bytes: Buffer) => Buffer): Promise<LoadedLog> {
    const folder = await newFolder()
    const [{ logStore, close }] = await openStoredRaft(folder, log)
    await logStore.write(foundingState([]))
    await logStore.write({ ...foundingState([]), lastIndex: 2, entries: [{ index: 2, term: 1, kind: 'noop' }] })
    await close()
    const file = join(
      folder.path,
      'log',
      (await readdir(join(folder.path, 'log'))).find((name) => name.endsWith('.log')) ?? ''
    )
    await writeFile(file, corrupt(await readFile(file)))
    await (await folder.open()).close()
    const [again, loaded] = await openStoredRaft(folder, log)
    await again.close()
    return loaded
  }

  it('discards a torn write that was never acknowledged', async () => {
    expect(await afterCorruption((bytes) => bytes.subarray(0, -20))).toMatchObject({
      damage: undefined,
      state: { lastIndex: 1 }
    })
  })

  it('still reports a corrupt log record after the store has been reopened', async () => {
    const { damage } = await afterCorruption((bytes) => bytes.fill(1, bytes.length - 20))
    expect(damage).toBe('a completed write was lost')
  })

  it('refuses to read a corrupt snapshot', async () => {
    const { snapshots, path } = await newFolder()
    const position = { index: 9, term: 2 }
    await snapshots.prepare()
    await snapshots.write(position, pieces(new Uint8Array(100).fill(1)))
    expect(await snapshots.read(position, async ({ size }) => size)).toBe(100)
    await truncate(join(path, 'snapshots/2-9.snapshot'), 90)
    await expect(snapshots.read(position, async () => {})).rejects.toThrow('checksum mismatch in snapshot')
  })

  it('keeps the configured number of backups', async () => {
    const folder = await newFolder()
    for (const name of ['first', 'second', 'third']) {
      await mkdir(join(folder.path, name), { recursive: true })
      await folder.backUp()
      await folder.backUp()
    }
    expect((await readdir(join(folder.path, '..'), { recursive: true })).sort())
      .toEqual(['raft', 'raft.old.0', 'raft.old.0/third', 'raft.old.1', 'raft.old.1/second'])
  })
})
