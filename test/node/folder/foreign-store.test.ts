/**
 * Tests folders that contain a Go peer's state. That state must never be modified, and a peer must not accidentally
 * start with an empty pinset in such a folder.
 */
import { spawn } from 'node:child_process'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test, vi } from 'vitest'
import type { NodePeer } from '../../../node/node-peer.ts'
import { createNodePeer } from '../../../node/peer.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import type { Output } from '../../processes.ts'
import { end, programPath, run } from '../../processes.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const pin =
  '{"cid":"QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o","name":"x","replication_factor_min":-1,"replication_factor_max":-1}\n'
const quiet = { CLUSTER_MDNSINTERVAL: '0s', CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0' }
let folder = ''
beforeEach(async () => {
  folder = await temporaryFolder()
})

const service = async (args: readonly string[], stdin = ''): Promise<Output> =>
  await run('ipfs-cluster-service', ['-c', folder, ...args], { stdin: Buffer.from(stdin), env: quiet })
const names = async (): Promise<readonly string[]> => (await readdir(folder)).toSorted()
const peer = async (resync: boolean): Promise<NodePeer> =>
  await createNodePeer({ folder, restApi: false, environment: quiet, resync })

/** Each storage engine of the Go implementation, with its folder and a file that it creates on first use. */
const engines: ReadonlyArray<readonly [engine: string, path: string, file: string]> = [
  ['pebble', 'pebble', 'MANIFEST-000001'],
  ['badger3', 'badger3', '000001.vlog'],
  ['badger', 'badger', 'MANIFEST'],
  ['raft', 'raft', 'raft.db']
]

test("rejects a Go peer's store of any engine, explains how to migrate it, and leaves it unchanged", async () => {
  expect((await service(['init', '--ipfs', 'helia'])).code).toBe(0)
  for (const [engine, path, file] of engines) {
    await mkdir(join(folder, path))
    await writeFile(join(folder, path, file), engine)
    const before = await names()
    await expect((await peer(false)).start(), engine).rejects.toThrow(
      `${join(folder, path)} holds the state of a Go peer (${engine})`
    )
    const refused = await service(['state', 'export'])
    expect([refused.code, refused.stdout.toString()], engine).toEqual([1, ''])
    for (const instruction of [
      '`ipfs-cluster-service state export -f pins.json` with the Go program',
      '`pinswarm state import pins.json`',
      '`pinswarm service daemon --resync`'
    ]) expect(refused.stderr).toContain(instruction)
    expect((await service(['state', 'crdt', 'info'])).code).toBe(1)
    expect((await service(['state', 'import', '-f'], '{"cid":"x"}')).code).toBe(1)
    expect(await names(), engine).toEqual(before)
    expect(await readFile(join(folder, path, file), 'utf8')).toBe(engine)
    await rm(join(folder, path), { recursive: true })
  }
})

test('an import creates a pinswarm store next to the Go store, and later commands use the new store', async () => {
  expect((await service(['init', '--datastore', 'pebble'])).code).toBe(0)
  await mkdir(join(folder, 'pebble'))
  await writeFile(join(folder, 'pebble/MANIFEST-000001'), '')
  expect((await service(['state', 'import', '-f'], pin)).code).toBe(0)
  expect((await service(['state', 'export'])).stdout.toString()).toContain('"name":"x"')
  expect(await readdir(join(folder, 'pebble'))).toEqual(['MANIFEST-000001'])
})

test('detects a Go store in a custom folder set in the configuration', async () => {
  expect((await service(['init', '--datastore', 'badger3'])).code).toBe(0)
  const config = JSON.parse(await readFile(join(folder, 'service.json'), 'utf8')) as Record<string, unknown>
  await writeFile(
    join(folder, 'service.json'),
    JSON.stringify({ ...config, datastore: { badger3: { folder: 'elsewhere' } } })
  )
  await mkdir(join(folder, 'elsewhere'))
  await writeFile(join(folder, 'elsewhere/MANIFEST'), '')
  expect((await service(['state', 'export'])).stderr).toContain(
    `${join(folder, 'elsewhere')} holds the state of a Go peer (badger3)`
  )
})

test('a peer starts with the resync option if the folder has a Go store, and later starts without the option', async () => {
  expect((await service(['init', '--ipfs', 'helia'])).code).toBe(0)
  await mkdir(join(folder, 'pebble'))
  await writeFile(join(folder, 'pebble/MANIFEST-000001'), '')
  for (const resync of [true, false]) {
    const started = await peer(resync)
    await started.start()
    await started.stop()
  }
  expect(await readdir(join(folder, 'pebble'))).toEqual(['MANIFEST-000001'])
})

/** Writes keys that only a Go peer's LevelDB contains. */
async function writeGoLevel (): Promise<void> {
  const store = await openLevelStore(join(folder, 'leveldb'))
  await store.batch([
    { type: 'put', key: '/c/crdt_version', value: Uint8Array.of(2) },
    { type: 'put', key: '/c/h/x', value: Uint8Array.of(1) }
  ])
  await store.close()
}

test("a Go peer's LevelDB blocks startup until a successful import or a resync moves it to a backup", async () => {
  expect((await service(['init', '--ipfs', 'helia'])).code).toBe(0)
  await writeGoLevel()
  await expect((await peer(false)).start()).rejects.toThrow('another IPFS Cluster program')
  expect((await service(['state', 'import', '-f'], '{"cid":"x"}')).code).toBe(1)
  expect(await names()).not.toContain('leveldb.go.0')
  const imported = await service(['state', 'import', '-f'], pin)
  expect([imported.code, imported.stderr]).toEqual([
    0,
    expect.stringContaining(`moved the Go peer's LevelDB to ${join(folder, 'leveldb.go.0')}`) as string
  ])
  await rm(join(folder, 'leveldb'), { recursive: true })
  await writeGoLevel()
  const started = await peer(true)
  await started.start()
  await started.stop()
  expect(await names()).toEqual(expect.arrayContaining(['leveldb', 'leveldb.go.0', 'leveldb.go.1']))
  const kept = await openLevelStore(join(folder, 'leveldb.go.1'))
  expect(await kept.has('/c/h/x')).toBe(true)
  await kept.close()
})

test("an interrupted import does not replace a Go peer's state with an empty pinset", async () => {
  expect((await service(['init', '--ipfs', 'helia'])).code).toBe(0)
  const interruptImport = async (storeFolder: string): Promise<void> => {
    const program = spawn(process.execPath, [
      programPath('ipfs-cluster-service'),
      '-c',
      folder,
      'state',
      'import',
      '-f'
    ], { env: { ...process.env, ...quiet }, stdio: ['pipe', 'ignore', 'ignore'] })
    program.stdin.write(pin)
    await vi.waitFor(async () => {
      expect(await readdir(join(folder, storeFolder, 'new'))).toContain('CURRENT')
    })
    await end(program, 'SIGINT')
  }
  await mkdir(join(folder, 'pebble'))
  await writeFile(join(folder, 'pebble/MANIFEST-000001'), '')
  await interruptImport('leveldb')
  await expect((await peer(false)).start()).rejects.toThrow(
    `${join(folder, 'pebble')} holds the state of a Go peer (pebble)`
  )
  await rm(join(folder, 'pebble'), { recursive: true })
  await rm(join(folder, 'leveldb'), { recursive: true })
  await writeGoLevel()
  await interruptImport('leveldb.new')
  await expect((await peer(false)).start()).rejects.toThrow('another IPFS Cluster program')
  expect((await service(['state', 'import', '-f'], pin)).code).toBe(0)
  expect((await service(['state', 'export'])).stdout.toString()).toContain('"name":"x"')
  expect((await names()).filter((name) => name.startsWith('leveldb'))).toEqual([
    'leveldb',
    'leveldb.counter',
    'leveldb.go.0'
  ])
})

test('resync leaves an existing pinswarm pinset unchanged', async () => {
  expect((await service(['init', '--ipfs', 'helia'])).code).toBe(0)
  expect((await service(['state', 'import', '-f'], pin)).code).toBe(0)
  const started = await peer(true)
  await started.start()
  await started.stop()
  expect((await service(['state', 'export'])).stdout.toString()).toContain('"name":"x"')
})

test('rejects a LevelDB folder named after another engine, and a store with a newer format', async () => {
  expect((await service(['init', '--ipfs', 'helia'])).code).toBe(0)
  for (const name of ['pebble', './badger3/', 'data/badger', 'raft']) {
    const { code, stderr } = await run('ipfs-cluster-service', ['-c', folder, 'state', 'export'], {
      env: { ...quiet, CLUSTER_LEVELDB_FOLDER: name }
    })
    expect([code, stderr], name).toEqual([
      1,
      expect.stringContaining('CLUSTER_LEVELDB_FOLDER: is the name of another engine') as string
    ])
  }
  const store = await openLevelStore(join(folder, 'leveldb'))
  await store.batch([{ type: 'put', key: '/c/format', value: new TextEncoder().encode('{"store":2,"view":1}') }])
  await store.close()
  const newer = await service(['state', 'export'])
  expect([newer.code, newer.stderr]).toEqual([
    1,
    expect.stringContaining(
      'written by another version of this program: its format is 2, but this version supports 1'
    ) as string
  ])
})
