/** Checks that the route definitions stay cheap to load, for browsers and for `ctl`. */
import { join } from 'node:path'
import { build, type Rolldown } from 'vite'
import { expect, it } from 'vitest'

async function bundled (entry: string): Promise<Rolldown.OutputChunk> {
  const [{ output: [chunk] }] = await build({
    root: join(import.meta.dirname, '../../..'),
    configFile: false,
    logLevel: 'error',
    build: { write: false, lib: { entry, formats: ['es'] } }
  }) as [Rolldown.RolldownOutput]
  return chunk
}

it('the JSON client does not load libp2p or the multiaddr parser', async () => {
  const { moduleIds } = await bundled('src/api/client/json-client.ts')
  expect(moduleIds.filter((id) => /@libp2p|@multiformats|ipfs-unixfs/.test(id))).toEqual([])
})
