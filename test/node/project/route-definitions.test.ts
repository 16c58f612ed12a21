/** Checks that the route definitions stay cheap to load, for browsers and for `ctl`. */
import { join } from 'node:path'
import { build, type Rolldown } from 'vite'
import { expect, it } from 'vitest'
import { stripDocs } from '../../../node/build/strip-docs.ts'
import { allRoutes } from '../../../src/api/definitions/all.ts'

async function bundled (entry: string): Promise<Rolldown.OutputChunk> {
  const [{ output: [chunk] }] = await build({
    root: join(import.meta.dirname, '../../..'),
    configFile: false,
    logLevel: 'error',
    plugins: [stripDocs],
    build: { write: false, lib: { entry, formats: ['es'] } }
  }) as [Rolldown.RolldownOutput]
  return chunk
}

it('browser builds omit the descriptions, and keep the scopes and decoders', async () => {
  const { code } = await bundled('src/api/definitions/all.ts')
  expect(code).not.toContain(allRoutes.sync.doc.summary)
  expect(code).not.toContain(allRoutes.verify.query.full.doc['description'])
  const built = await import(`data:text/javascript,${encodeURIComponent(code)}`) as { allRoutes: typeof allRoutes }
  const scopesOf = (routes: typeof allRoutes) => Object.values(routes).map(({ scopes }) => scopes)
  expect(scopesOf(built.allRoutes)).toEqual(scopesOf(allRoutes))
  expect(built.allRoutes.sync.response.decode({ pin_queued: 2 }, 'sync')).toMatchObject({ pinQueued: 2, pins: 0 })
})

it('the JSON client does not load libp2p or the multiaddr parser', async () => {
  const { moduleIds } = await bundled('src/api/client/json-client.ts')
  expect(moduleIds.filter((id) => /@libp2p|@multiformats|ipfs-unixfs/.test(id))).toEqual([])
})
