/** Follows docs/backup.md with daemons that have the default settings. */
import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { createWithGateway, sharedMachines } from './support.ts'

const machines = sharedMachines()

test('a backup heals its damage, and restores files, versions and removed files into a new cluster', async () => {
  const [source, backup] = [await temporaryFolder(), join(await temporaryFolder(), 'backup')]
  const old = await createWithGateway(machines, 'old')
  await old.start()
  const large = randomBytes(600_000).toString('hex')
  const cid = (await old.pinswarm('add -Q --name large -', large)).trim()
  await old.pinswarm('share large')
  expect((await old.visit(`/ipfs/${cid}`)).status).toBe(200)
  await old.add('removed')
  for (const text of ['one', 'two']) {
    await writeFile(join(source, 'page'), text)
    await old.pinswarm(`publish ${source} --name handbook`)
  }
  const history = await old.client.names.get('handbook')
  await old.pinswarm(`backup ${backup}`)

  const archive = join(backup, 'blocks/000001.car')
  const bytes = await readFile(archive)
  bytes.write('damage', bytes.indexOf(large.slice(0, 64)))
  await writeFile(archive, bytes)
  await expect(old.pinswarm(`backup --verify ${backup}`)).rejects.toThrow('exited with 4')
  await old.pinswarm('pin rm removed')
  await old.pinswarm(`backup ${backup}`)
  await old.stop('SIGKILL')

  const fresh = await createWithGateway(machines, 'fresh')
  await fresh.start()
  await fresh.pinswarm(`restore ${backup}`)
  expect(await fresh.files()).toEqual(['large', 'pinswarm/names/handbook', 'pinswarm/names/handbook'])
  await fresh.pinswarm(`restore --snapshot 1 ${backup} removed`)
  await fresh.pinswarm('ipfs gc')
  expect(await fresh.pinswarm('cat large') === large).toBe(true)
  const earlier = `handbook@${history?.versions[1]?.cid.slice(-6)}`
  expect(await fresh.pinswarm(`cat removed ${earlier}/page handbook/page`)).toBe('removedonetwo')
  // A restored file is private until it is shared again.
  expect((await fresh.visit(`/ipfs/${cid}`)).status).toBe(404)
})

test('a restore leaves a site online after its bad version was withdrawn', async () => {
  const [source, backup] = [await temporaryFolder(), join(await temporaryFolder(), 'backup')]
  const server = await createWithGateway(machines, 'site')
  await server.start()
  await server.add('other')
  for (const text of ['good', 'bad!']) {
    await writeFile(join(source, 'index.html'), text)
    await server.pinswarm(`publish ${source} --name site --share`)
  }
  const bad = `site@${(await server.client.names.get('site'))?.current.cid.slice(-6)}`
  await server.pinswarm(`backup ${backup}`)
  await server.pinswarm(`rm ${bad} other`)
  await server.pinswarm(`restore ${backup}`)
  await server.pinswarm(`restore ${backup} ${bad}`)
  await server.pinswarm('ipfs gc')
  expect(await server.visit('/name/site/')).toMatchObject({ status: 200, text: 'good' })
  expect(await server.pinswarm(`cat other ${bad}/index.html`)).toBe('otherbad!')
})
