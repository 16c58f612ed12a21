/** Starts the daemon on folders that released versions have written. `test/node/stored` has the archives. */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { formatOf } from '../../../node/ipfs/store/layout.ts'
import { unpack } from '../../node/stored/archives.ts'
import { editions, linkedPath, type Manifest } from '../../node/stored/cluster/manifest.ts'
import { versions } from '../../node/stored/cluster/open.ts'
import { largeText, smallFiles } from '../../node/stored/content.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import type { Machine } from '../support/machines.ts'
import { createWithGateway, replyTo, sharedMachines } from './support.ts'

const machines = sharedMachines()

async function expectContent ({ pinswarm }: Machine): Promise<void> {
  const paths = smallFiles.map(({ path }) => `directory/${path}`)
  const expected = smallFiles.map(({ text }) => text).join('') + largeText
  expect(await pinswarm(`cat ${paths.join(' ')} large`) === expected).toBe(true)
}

test.for(
  [
    ['0.1.0', 'packs'],
    ['0.2.0', 'packs'],
    ['0.3.0', 'packs'],
    ['0.4.0', 'files'],
    ['0.5.0', 'files'],
    ['0.6.0', 'files']
  ] as const
)(
  'keeps the identity and the files of version %s through gc, kill -9 and a conversion to %s',
  async ([version, format]) => {
    const server = await machines.create(version)
    await unpack(version, server.folder)
    const id = await server.id()
    await server.start()
    await server.pinswarm('ipfs gc')
    await server.stop('SIGKILL')
    await server.pinswarm(`store convert ${format}`)
    expect(await formatOf(join(server.folder, 'helia'))).toBe(format)
    await server.start()
    expect([String((await server.client.id()).id), await server.files()]).toEqual([id, ['directory', 'large']])
    await expectContent(server)
    await server.stop('SIGKILL')
  }
)

// The daemon has the real clock, so this test uses only links and tokens that never expire.
test.for(versions)('keeps the versions, links, tokens and revocations of a manager of version %s', async (version) => {
  const archive = await unpack(`cluster-${version}`, await temporaryFolder())
  const { handbook, links, tokens } = JSON.parse(await readFile(join(archive, 'manifest.json'), 'utf8')) as Manifest
  const server = await createWithGateway(machines, 'manager')
  await cp(join(archive, 'manager'), server.folder, { recursive: true })
  // The other servers of the archive do not run.
  await writeFile(join(server.folder, 'peerstore'), '')
  await server.start()

  await expectContent(server)
  const pages = handbook.versions.map(({ cid }) => `handbook@${cid.slice(-6)}/page.txt`)
  expect(await server.pinswarm(`cat ${pages.join(' ')}`)).toBe(editions.toReversed().join(''))
  expect(await server.visit(links.active))
    .toEqual({ status: 200, text: smallFiles.find(({ path }) => path === linkedPath)?.text })
  expect(await server.visit(`${links.revoked}/${linkedPath}`)).toMatchObject({ status: 404 })
  const statusWith = async (token: string): Promise<number> =>
    (await replyTo(`${server.url}/names/handbook`, { headers: { Authorization: `Bearer ${token}` } })).status
  const { scoped, exhausted: upload, revokedScoped, revokedUpload } = tokens
  expect(await Promise.all([scoped, upload, revokedScoped, revokedUpload].map(statusWith))).toEqual([
    200,
    404,
    401,
    401
  ])
  expect(await server.pinswarm('peers mode')).toMatch(/revoked +revoked.*is closed/s)
})
