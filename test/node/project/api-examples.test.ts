/** Runs the `@example` code of the API reference. test/e2e/examples/library.spec.ts runs the example for browsers. */
import { execFile } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { setUpFolder } from '../../../node/folder/setup.ts'
import { createNodePeer, folderAt } from '../../../node/index.ts'
import { examplesIn } from '../../public-api/examples.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const root = join(import.meta.dirname, '../../..')
const sources = { pinswarm: 'src/index.ts', 'pinswarm/node': 'node/index.ts', 'pinswarm/client': 'src/api/client.ts' }
const loopback = '/ip4/127.0.0.1/tcp/0'
const environment = {
  CLUSTER_LISTENMULTIADDRESS: loopback,
  CLUSTER_MDNSINTERVAL: '0s',
  CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: loopback,
  CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: loopback,
  CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: loopback
}
const added = 'hello.txt QmWfVY9y3xjsixTgbd9AorQxH7VtMpzfx2HaWtsoUYecaX\n'

/** Runs code in a new folder, where `./peer` listens only on loopback. Returns its output. */
async function run (code: string): Promise<string> {
  const cwd = await temporaryFolder()
  await setUpFolder(folderAt(join(cwd, 'peer')), { ipfs: 'helia', environment })
  const resolved = Object.entries(sources).reduce(
    (text, [name, file]) => text.replace(`'${name}'`, JSON.stringify(join(root, file))),
    code
  )
  await writeFile(join(cwd, 'example.mts'), resolved)
  return (await promisify(execFile)(process.execPath, ['example.mts'], { cwd })).stdout
}

test('the examples of createNodePeer run', async () => {
  expect(await Promise.all((await examplesIn('node/peer.ts')).map(run))).toEqual([added, 'speed 100\n'])
})

test('the names example of the library guide runs, and its watch ends when the peer stops', async () => {
  const guide = await readFile(join(root, 'docs/library.md'), 'utf8')
  const [, example = ''] = /```ts\n(const \{ names \}[^`]*)\}\n```/.exec(guide) ?? []
  const program = `import { createNodePeer } from 'pinswarm/node'
    const peer = await createNodePeer({ folder: './peer', restApi: false })
    await peer.start()
    await peer.ready()
    await peer.names.publish('tags', '["work"]')
    ${example} void peer.stop() }`
  expect(await run(program)).toBe('["work","holiday"]\n')
})

test('the example of ClusterClient runs', async () => {
  const peer = await createNodePeer({ folder: await temporaryFolder(), environment })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const port = peer.restAddresses()[0]?.split('/')[4] ?? ''
  const [example = ''] = await examplesIn('src/api/client.ts')
  expect(example).toContain(':9094')
  expect(await run(example.replace(':9094', `:${port}`))).toBe(added)
})
