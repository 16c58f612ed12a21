/** Measures the bytes between a command and its server, for a folder with one large file. */
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { type Cost, openWorkplace } from './workplace.ts'

const versions = 5

/** Yields the rows of a table. */
export async function* transferRows (size: number, programs?: string): AsyncGenerator<readonly string[]> {
  await using work = await openWorkplace(programs)
  await using other = await openWorkplace(programs)
  const { at, link, pinswarm } = work
  const row = (title: string, { bytes }: Pick<Cost, 'bytes'>) => [title, (bytes / size).toFixed(3)]
  async function create (folder: string): Promise<void> {
    await mkdir(at(folder, 'old'), { recursive: true })
    await writeFile(at(folder, 'old/file'), randomBytes(size))
  }
  const change = async (
    folder: string,
    edit = (bytes: Buffer): Buffer => bytes.fill(randomBytes(8), 1e6, 1e6 + 1000)
  ) => await writeFile(at(folder, 'old/file'), edit(await readFile(at(folder, 'old/file'))))
  const publish = async (name: string, ...flags: string[]) =>
    await pinswarm('first', 'publish', name, '--name', name, ...flags)
  const update = async (name: string, ...flags: string[]) =>
    await pinswarm('second', 'get', '--update', name, '-o', `${name}-copy/.`, ...flags)

  yield ['Work', 'Bytes, as a multiple of the file']
  await create('plain')
  for (let version = 0; version < versions; version++) {
    await writeFile(at('plain/number'), `${version}`)
    await publish('plain')
  }
  yield row(`\`backup\` of ${versions} versions that share the file`, await pinswarm('first', 'backup', 'backup'))
  yield row('`restore` of that backup', await other.pinswarm('first', 'restore', at('backup')))
  await update('plain')
  await change('plain')
  yield row('`publish` after a change of 1 kB', await publish('plain'))
  yield row('`get --update` after that', await update('plain'))
  await change('plain', (bytes) => Buffer.concat([randomBytes(7), bytes]))
  yield row('`publish` after inserting 7 bytes at the start', await publish('plain'))
  yield row('`get --update` after that', await update('plain'))
  await rename(at('plain/old'), at('plain/new'))
  yield row('`publish` after renaming its folder', await publish('plain'))
  await rename(at('plain/new/file'), at('plain/renamed'))
  yield row('`publish` after renaming the file', await publish('plain'))

  const sync = async (person: string) => await pinswarm(person, 'sync', `${person}-synced`, '--name', 'synced')
  await create('first-synced')
  for (const person of ['first', 'second']) await sync(person)
  await change('first-synced')
  yield row('`sync` that sends a change of 1 kB', await sync('first'))
  yield row('`sync` that receives it', await sync('second'))

  await pinswarm('first', 'keygen', 'key')
  const [recipient = ''] = /age1\w+/.exec(await readFile(at('key'), 'utf8')) ?? []
  await create('encrypted')
  await publish('encrypted', '--encrypt-to', recipient)
  await update('encrypted', '--identity', 'key')
  await change('encrypted', (bytes) => Buffer.concat([bytes, randomBytes(1000)]))
  await publish('encrypted')
  yield row('`get --update` after a change, encrypted', await update('encrypted', '--identity', 'key'))

  await create('cut')
  link.cutAt = link.bytes + 0.9 * size
  await publish('cut').catch(() => {})
  link.cutAt = Infinity
  link.state = 'open'
  yield row('`publish` after an upload that was cut at 90%', await publish('cut'))
}
