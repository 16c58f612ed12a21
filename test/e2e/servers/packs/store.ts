/** Real daemons with a pack store, and checks that download their files. */
import { hash, randomBytes } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, type TestContext } from 'vitest'
import { type Output, run } from '../../../processes.ts'
import { type LoopDisk, mountExt4 } from '../../../small-file-system.ts'
import { createServers, eventually, request, type Server } from '../../support/servers.ts'

export const packSettings = { CLUSTER_HELIA_FORMAT: 'packs', CLUSTER_HELIA_SYNC: 'true' }

export interface StoredFile {
  readonly cid: string
  readonly digest: string
}

/** Creates a server whose whole folder is on a disk of its own. */
export async function createOnDisk (
  test: TestContext,
  mebibytes: number,
  env: NodeJS.ProcessEnv = {}
): Promise<{ readonly server: Server, readonly disk: LoopDisk }> {
  const { server } = await createServers(test, packSettings, { server: env })
  const disk = mountExt4(server.folder, mebibytes) ?? test.skip('needs mkfs.ext4, and permission to mount')
  test.onTestFinished(async () => {
    await server.stop('SIGKILL')
    disk.remove()
  })
  return { server, disk }
}

/** Adds a file with the default options, in one attempt. Resolves only if the server acknowledges it. */
export async function addFile (server: Server, content: number | Buffer<ArrayBuffer>): Promise<StoredFile> {
  const bytes = typeof content === 'number' ? randomBytes(content) : content
  const body = new FormData()
  body.append('file', new Blob([bytes]), 'file')
  const [added] = await request<{ cid: string }>(server, '/add?stream-channels=false', { method: 'POST', body })
  if (added === undefined) throw new Error('the server added nothing')
  return { cid: added.cid, digest: hash('sha256', bytes) }
}

export const removeFile = async (server: Server, { cid }: StoredFile): Promise<unknown> =>
  await request(server, `/pins/${cid}`, { method: 'DELETE' })

/** Returns the files that the server cannot deliver intact. */
export async function lostFiles ({ base }: Server, files: Iterable<StoredFile>): Promise<StoredFile[]> {
  const lost: StoredFile[] = []
  for (const file of files) {
    const bytes = await fetch(`${base}/ipfs/${file.cid}`).then((response) => response.bytes()).catch(() => '')
    if (hash('sha256', bytes) !== file.digest) lost.push(file)
  }
  return lost
}

/** Waits until the server has applied all pins and removals. */
export const settled = async (server: Server): Promise<void> =>
  await eventually(async () => {
    expect(await request(server, '/pins?local=true&filter=queued,pinning,unpinning')).toEqual([])
  })

export async function addFiles (server: Server, count: number, size = 300_000): Promise<StoredFile[]> {
  const files: StoredFile[] = []
  while (files.length < count) files.push(await addFile(server, size))
  await settled(server)
  return files
}

export async function whileStopped (server: Server, change: () => Promise<unknown>): Promise<void> {
  await server.stop()
  await change()
  await server.start()
}

/** Runs a `store` command of the service. */
export const store = async ({ env }: Server, ...args: string[]): Promise<Output> =>
  await run('ipfs-cluster-service', ['store', ...args], { env })

export async function packPaths ({ folder }: Server): Promise<string[]> {
  const packs = join(folder, 'helia/blocks/packs')
  return (await readdir(packs)).filter((name) => name.endsWith('.car')).map((name) => join(packs, name))
}

/** Expects success, and returns the output. */
export async function ctl (server: Server, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await server.ctl(...args)
  expect(code, `${args.join(' ')}: ${String(stdout).slice(-500)}${String(stderr)}`).toBe(0)
  return String(stdout)
}
