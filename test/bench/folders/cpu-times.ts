/** Measures the CPU time of commands and their server, beside that of restic and age if they are installed. */
import { randomBytes } from 'node:crypto'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { writeSmallFiles } from './small-files.ts'
import { type Cost, openWorkplace, type Workplace } from './workplace.ts'

/** The cache of the commands distrusts a file for this many ms after its last change. */
const settleTime = 61_000

function ifInstalled (error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
}

/** Returns restic's CPU seconds for the folder `plain/top`, without its key derivation. */
async function resticTimes ({ at, run }: Workplace) {
  const env = { ...process.env, RESTIC_REPOSITORY: at('restic'), RESTIC_PASSWORD: 'bench', HOME: at('restic-home') }
  const restic = async (...args: string[]) => (await run('restic', args, env)).own
  await restic('init')
  const start = Math.min(await restic('cat', 'config'), await restic('cat', 'config'))
  return {
    first: await restic('backup', 'plain') - start,
    unchanged: await restic('backup', 'plain') - start,
    restore: await restic('restore', 'latest', '--target', 'restic-copy') - start
  }
}

const seconds = (value: number | undefined): string => value?.toFixed(2) ?? ''

function row (title: string, { own, server, memory }: Cost, other?: number): readonly string[] {
  const ratio = other === undefined ? '' : ((own + server) / other).toFixed(1)
  return [title, seconds(own), seconds(server), memory?.toFixed(0) ?? '', seconds(other), ratio]
}

async function* decryptionRows ({ at, run, pinswarm }: Workplace, recipient: string, size: number) {
  await writeFile(at('large'), randomBytes(size))
  await pinswarm('first', 'publish', 'large', '--name', 'large', '--encrypt-to', recipient)
  const get = async (...flags: string[]) => (await pinswarm('second', 'get', 'large', ...flags)).own
  const added = await get('-o', 'large-copy', '--identity', 'key') - await get('-o', 'large.age', '--ciphertext')
  const age = await run('age', ['--decrypt', '--identity', 'key', '-o', 'large-of-age', 'large.age']).catch(ifInstalled)
  yield row(`Added by decrypting ${size / 1e6} MB, beside age`, { own: added, server: 0, bytes: 0 }, age?.own)
}

/** Yields the rows of a table. */
export async function* cpuRows (files: number, size: number, programs?: string): AsyncGenerator<readonly string[]> {
  await using work = await openWorkplace(programs)
  const { at, peer, measure, pinswarm } = work
  await pinswarm('first', 'keygen', 'key')
  const [recipient = ''] = /age1\w+/.exec(await readFile(at('key'), 'utf8')) ?? []
  const kinds = [
    { name: 'plain', suffix: '', encrypt: [], identity: [] },
    { name: 'encrypted', suffix: ', encrypted', encrypt: ['--encrypt-to', recipient], identity: ['--identity', 'key'] }
  ]
  for (const { name } of kinds) await writeSmallFiles(at(name, 'top'), files)
  await sleep(settleTime)
  const restic = await resticTimes(work).catch(ifInstalled)
  const publish = async (name: string, ...flags: string[]) =>
    await pinswarm('first', 'publish', name, '--name', name, ...flags)
  const get = async (name: string, ...flags: string[]) => await pinswarm('second', 'get', name, ...flags)
  const sync = async (name: string, ...flags: string[]) =>
    await pinswarm('third', 'sync', `${name}-synced`, '--name', name, ...flags)

  yield ['Work', 'Command, s', 'Server, s', 'Memory of the command, MB', 'restic, s', 'Ratio']
  for (const { name, suffix, encrypt, identity } of kinds) {
    yield row(`First \`publish\`${suffix}`, await publish(name, ...encrypt), restic?.first)
    yield row(`\`get\`${suffix}`, await get(name, '-o', `${name}-copy`, ...identity), restic?.restore)
    yield row(`\`sync\` into an empty folder${suffix}`, await sync(name, ...identity), restic?.restore)
  }
  const settled = sleep(settleTime)
  yield* decryptionRows(work, recipient, size)
  const { current } = await (await fetch(`${peer.base}/names/plain`)).json() as { current: { content: string } }
  const download = async (url: string) => await measure(async () => await (await fetch(url)).blob())
  yield row('ZIP archive of the folder', await download(`${peer.base}/archive/${current.content}`))
  await settled
  for (const { name, suffix, identity } of kinds) {
    const update = async () => await get(name, '--update', '-o', `${name}-copy/.`, ...identity)
    yield row(`First \`get --update\`, which reads every file${suffix}`, await update())
    yield row(`\`get --update\` without a change${suffix}`, await update(), restic?.unchanged)
    yield row(`\`publish\` without a change${suffix}`, await publish(name), restic?.unchanged)
    await sync(name, ...identity)
    yield row(`\`sync\` without a change${suffix}`, await sync(name, ...identity), restic?.unchanged)
    await writeFile(at(name, 'top/0/0'), randomBytes(1000))
    yield row(`\`publish\` of one changed file${suffix}`, await publish(name), restic?.unchanged)
    yield row(`\`sync\` that receives it${suffix}`, await sync(name, ...identity))
    await rename(at(name, 'top'), at(name, 'renamed'))
    yield row(`\`publish\` after renaming the folder${suffix}`, await publish(name), restic?.first)
  }
}
