/** Runs `pinswarm` in this process against an in-memory server that has names, with a folder to publish. */
import { CID } from 'multiformats/cid'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect } from 'vitest'
import { runClient } from '../../../../../node/commands/client.ts'
import { createApi } from '../../../../../src/api/api.ts'
import { openApiOf } from '../../../../../src/api/openapi-document.ts'
import { backupRoutes } from '../../../../../src/api/routes/backup.ts'
import { editingRoutes } from '../../../../../src/api/routes/editing.ts'
import { nameRoutes } from '../../../../../src/api/routes/names.ts'
import { replicationRoutes } from '../../../../../src/api/routes/replication.ts'
import type { NameState } from '../../../../../src/content/versions/names.ts'
import { EditingCluster } from '../../../../src/features/editing/editing-cluster.ts'
import { watched } from '../../../../src/features/repair/watched.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { runInProcess } from '../../run-in-process.ts'

interface Published {
  readonly version: { readonly cid: string, readonly content: string }
  readonly changed: boolean
  readonly uploaded: { readonly files: number, readonly bytes: number }
  readonly url: string | null
}

export const failure = (text: string, code = 1) => ({ code, stderr: expect.stringContaining(text) as string })

/** The flags that create a name whose CIDs follow from the bytes alone. */
export const withoutAttributes = ['--preserve-mode=false', '--preserve-mtime=false'] as const

/**
 * With `hasRealClock`, the timeouts of requests pass, although the server's clock does not run. With `isBare`, `publish`
 * creates the name without modes and dates.
 */
export async function publisher ({ hasRealClock = false, isBare = false } = {}) {
  const [cluster, folder] = [await EditingCluster.of({}), await temporaryFolder()]
  const env = { XDG_CACHE_HOME: await temporaryFolder(), XDG_STATE_HOME: await temporaryFolder() }
  const { peer, peer: { names }, connector } = cluster.at(0)
  if (names === undefined) throw new Error('the peer has no names')
  const replication = await watched(cluster.at(0))
  const routes = [...nameRoutes, ...backupRoutes, ...editingRoutes, ...replicationRoutes(replication)]
  const { host, port } = await serveApi(
    createApi(peer, { routes, describe: openApiOf, ...!hasRealClock && { clock: cluster.clock } })
  )

  /** Runs a command, and waits until all current versions are pinned, because the server's clock does not run. */
  async function run (...args: string[]) {
    const result = await runInProcess(runClient, ['--host', host, ...args], { env })
    for await (const { current } of names?.list() ?? []) await cluster.pinnedOn(1, CID.parse(current.cid))
    return result
  }
  async function succeed (...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await run(...args)
    expect(code, stderr).toBe(0)
    return stdout
  }
  async function write (files: Readonly<Record<string, string | Uint8Array>>): Promise<void> {
    for (const [path, content] of Object.entries(files)) {
      await mkdir(dirname(join(folder, path)), { recursive: true })
      await writeFile(join(folder, path), content)
    }
  }
  /** Writes the files, and publishes the folder as `docs`. */
  async function publish (files: Parameters<typeof write>[0] = {}, ...flags: string[]) {
    await write(files)
    const all = [...isBare && await names?.get('docs') === undefined ? withoutAttributes : [], ...flags]
    const { code, stdout, stderr } = await run('--enc', 'json', 'publish', folder, '--name', 'docs', ...all)
    expect(code, stderr).toBe(0)
    const result = JSON.parse(stdout) as Published
    return { ...result, id: result.version.cid.slice(-6), stderr }
  }
  /** Publishes two versions of which neither knows the other, and returns the ID of the conflict. */
  async function publishConflict (...flags: string[]): Promise<string> {
    const { id, version } = await publish({ a: 'one' })
    await succeed('name', 'rm', 'docs', id)
    // Without a base, the next publish does not take the version before that for someone else's.
    await rm(join(env.XDG_STATE_HOME, 'pinswarm'), { recursive: true })
    await publish({ a: 'two' }, ...flags)
    await succeed('pin', 'restore', version.cid)
    return id
  }
  const state = async (name = 'docs'): Promise<NameState | undefined> => await names.get(name)
  return {
    cluster,
    peer,
    names,
    connector,
    replication,
    routes,
    host,
    port,
    folder,
    env,
    run,
    succeed,
    write,
    publish,
    publishConflict,
    state
  }
}
