/** Backs up real daemons, and restores into a cluster with the other store and consensus. */
import { randomBytes } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { ClusterClient } from '../../../src/api/client.ts'
import { collect } from '../../contract/values.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { has, needs } from '../../prerequisites.ts'
import { run } from '../../processes.ts'
import { createKubo } from '../programs.ts'
import { eventually, started, startPeer } from './daemons.ts'

async function pinswarm (...args: string[]): Promise<Buffer> {
  const { code, stdout, stderr } = await run('pinswarm', args)
  expect(code, stderr).toBe(0)
  return stdout
}

const pinsOf = async (client: ClusterClient) =>
  (await collect(client.pins())).map((pin) => JSON.stringify({ ...pin, allocations: [] })).toSorted()

describe.runIf(has('kubo'))(`backup${needs('kubo')}`, { timeout: 240_000 }, () => {
  it('restores equal pins and bytes, and kubo imports the CAR files', async () => {
    const [folder, again] = [await temporaryFolder(), await temporaryFolder()]
    const holder = await startPeer({ name: 'holder', ipfs: 'helia' })
    const files = new Map<string, Buffer>()
    for (const [name, options] of Object.entries({
      plain: { metadata: { k: 'v' } },
      sharded: { shard: true, shardSize: 1e6 }
    })) {
      const bytes = randomBytes(2_500_000)
      const added = await collect(
        holder.client.add([{ kind: 'file', path: 'file', content: new Blob([bytes]) }], {
          ...options,
          name,
          replicationFactorMin: 1,
          replicationFactorMax: 1
        })
      )
      files.set(String(added.find((each) => each.name === 'file')?.cid), bytes)
    }
    const pins = await pinsOf(holder.client)
    // The contacted peer has no room for the content that passes through it.
    const bootstrap = ['--bootstrap', String((await holder.client.id()).addresses[0])]
    const small = await startPeer({ name: 'small', ipfs: 'helia', env: { CLUSTER_HELIA_STORAGEMAX: '1MB' } }, bootstrap)
    await expect.poll(() => pinsOf(small.client), eventually).toEqual(pins)
    await pinswarm('--host', small.host, 'backup', folder)
    await Promise.all([holder.stop(), small.stop()])
    await pinswarm('--config', small.folder, 'backup', '--verify', folder)

    const kubo = await started(await createKubo())
    const expectBytes = async (): Promise<void> => {
      for (const [cid, bytes] of files) expect(bytes.equals(await kubo.cat(cid) ?? Buffer.of())).toBe(true)
    }
    const body = new FormData()
    body.append('file', new Blob([await readFile(join(folder, 'blocks/000001.car'))]))
    await (await fetch(`http://127.0.0.1:${kubo.apiPort}/api/v0/dag/import?pin-roots=false`, { method: 'POST', body }))
      .text()
    await expectBytes()
    await kubo.call('repo/gc')

    const { client, host } = await startPeer({ name: 'new', ipfs: kubo.apiPort, consensus: 'raft' })
    await pinswarm('--host', host, 'restore', folder)
    await pinswarm('--host', host, 'ipfs', 'gc')
    expect(await pinsOf(client)).toEqual(pins)
    await expectBytes()
    await pinswarm('--host', host, 'backup', again, 'sharded')
    expect(await readdir(join(again, 'pins'))).toContainEqual(expect.stringMatching(/_selection_1_\w+\.jsonl$/))
  })
})
