/** A cluster of three real servers with realistic content. */
import { randomBytes, randomInt } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterClient } from '../../src/api/client.ts'
import { forEachConcurrently } from '../../src/base/async/concurrently.ts'
import { untilCandidates } from '../candidates.ts'
import { createPeerProcess, type PeerProcess } from '../processes.ts'

/** The storage limit of each server, by name. The dashboard is that of the first one, and the last one fails. */
const limits = { 'home-nas': '400MB', 'vps-frankfurt': '250MB', 'office-mini': '150MB' }

const unusualNames = [
  'تقرير الميزانية السنوية ٢٠٢٦.txt',
  'חוזה שכירות (סופי).txt',
  '議事録 2026年3月.txt',
  'Minutes of the extraordinary general meeting of the Harbour Street residents’ association, final version (2).txt'
]
const kinds = ['Invoice #.txt', 'Field notes #.md', 'sensor-readings-#.csv', 'backup-#.json', 'Letter #.txt']

export interface GeneratedFile {
  readonly name: string
  readonly copies: number
}

/** Describes files with two copies. With `hasSpecialCases`, a few have unusual names, and one in 125 has one copy. */
export const generateFiles = (count: number, hasSpecialCases: boolean): readonly GeneratedFile[] =>
  Array.from({ length: count }, (_, index) => {
    const name = kinds[index % kinds.length]?.replace('#', String(index + 1)) ?? ''
    return hasSpecialCases
      ? { name: unusualNames[index] ?? name, copies: index % 125 === 5 ? 1 : 2 }
      : { name, copies: 2 }
  })

/** Repeats `check` until it returns true. */
export async function until (what: string, check: () => Promise<boolean>): Promise<void> {
  const timeout = AbortSignal.timeout(900_000)
  while (!await check()) {
    if (timeout.aborted) throw new Error(`timed out waiting for ${what}`)
    await sleep(1000)
  }
}

export async function createServers (): Promise<readonly PeerProcess[]> {
  const secret = randomBytes(32).toString('hex')
  return await Promise.all(
    Object.entries(limits).map(async ([name, limit]) =>
      await createPeerProcess({
        name,
        secret,
        ipfs: 'helia',
        env: {
          // Otherwise the overview warns that all copies are on one computer.
          CLUSTER_HOSTID: name,
          CLUSTER_HELIA_STORAGEMAX: limit,
          CLUSTER_HELIA_SYNC: 'false',
          CLUSTER_MONITORPINGINTERVAL: '5s'
        }
      })
    )
  )
}

/** Starts the servers, and waits until pins can be allocated to all of them. */
export async function startServers (first: PeerProcess, others: readonly PeerProcess[]): Promise<void> {
  await first.start()
  const client = new ClusterClient({ url: first.base })
  const address = (await client.id()).addresses.map(String).find((each) => !each.includes('/ws')) ?? ''
  await Promise.all(others.map(async (server) => await server.start(['--bootstrap', address])))
  await untilCandidates(client, others.length + 1)
}

/** Adds the generated files, and then every entry of `folder`. A file with one copy goes to the server `fragile`. */
export async function addContent (
  server: PeerProcess,
  fragile: PeerProcess,
  { generated, folder }: { readonly generated: readonly GeneratedFile[], readonly folder: string | undefined }
): Promise<void> {
  const client = new ClusterClient({ url: server.base })
  const { id } = await new ClusterClient({ url: fragile.base }).id()
  await forEachConcurrently(generated, 16, async ({ name, copies }) => {
    const content = new Blob([`${name}\n${randomBytes(randomInt(200, 20_000)).toString('base64')}`])
    const added = client.add([{ kind: 'file', path: name, content }], {
      name,
      cidVersion: 1,
      replicationFactorMin: copies,
      replicationFactorMax: copies,
      userAllocations: copies === 1 ? [id] : []
    })
    for await (const _ of added) continue
  })
  for (const name of folder === undefined ? [] : await readdir(folder)) {
    const added = await server.ctl('add', '-r', '--cid-version', '1', '--name', name, join(folder ?? '', name))
    if (added.code !== 0) throw new Error(`failed to add ${name}: ${added.stderr}`)
  }
  await until('all replicas and sizes', async () => {
    const { files, states, unsized, caveats } = await client.inventory()
    return states.safe.files === files && unsized === 0 && caveats.length === 0
  })
}
