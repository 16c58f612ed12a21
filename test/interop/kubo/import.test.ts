/** Tests `pinswarm import-kubo` with a real kubo and real daemons. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { readConfig } from '../../../src/config/decode.ts'
import type { JsonObject } from '../../../src/config/json.ts'
import { isShared } from '../../../src/model/pin/sharing.ts'
import { collect } from '../../contract/values.ts'
import { kuboEnv } from '../../kubo/repository.ts'
import { type KuboDaemon, startKubo } from '../../node/ipfs/kubo/daemon.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { has, needs } from '../../prerequisites.ts'
import { end, type PeerProcess, programPath, run } from '../../processes.ts'
import { eventually, startPeer } from './daemons.ts'

vi.setConfig({ testTimeout: 240_000 })

interface TestKubo extends KuboDaemon {
  /** Runs a script in a folder of its own, and returns the trimmed output. */
  readonly sh: (script: string) => Promise<string>
}

async function newKubo (): Promise<TestKubo> {
  const [kubo, cwd] = [await startKubo(), await temporaryFolder()]
  onTestFinished(async () => await kubo.stop())
  const env = { ...process.env, ...kuboEnv(kubo.folder) }
  const sh: TestKubo['sh'] = async (script) =>
    (await promisify(execFile)('bash', ['-ec', script], { cwd, env })).stdout.trim()
  // A new repository has a pin of the empty folder.
  await sh('ipfs pin ls -q | ipfs pin rm')
  return { ...kubo, sh }
}

/** Returns the path of the file in which kubo keeps a block that contains this text. */
const blockFile = async ({ sh, folder }: TestKubo, text: string): Promise<string> =>
  await sh(`grep -rl '${text}' ${folder}/blocks`)

/** Passes requests on to kubo, and records them. A request for which `holds` returns true gets no response. */
async function spyOn ({ ports }: TestKubo) {
  const spy = { urls: [] as string[], holds: (_url: string): boolean => false }
  const server = createServer(({ url = '' }, response) => {
    spy.urls.push(url)
    if (spy.holds(url)) return
    request({ host: '127.0.0.1', port: ports.api, path: url, method: 'POST' }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 500))
    }).on('error', () => response.destroy()).end()
  }).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return Object.assign(spy, { port: (server.address() as AddressInfo).port })
}

async function pinswarm ({ env }: Pick<PeerProcess, 'env'>, ...args: readonly string[]) {
  const { code, stdout, stderr } = await run('pinswarm', args, { env })
  return { code, stdout: String(stdout), stderr }
}

/** Runs the command until it has requested a block, and kills it. */
async function killAt (spy: Awaited<ReturnType<typeof spyOn>>, block: string, env: NodeJS.ProcessEnv, args: string[]) {
  const requested = Promise.withResolvers<void>()
  spy.holds = (url) => url.includes(block) && (requested.resolve(), true)
  const child = spawn(process.execPath, [programPath('pinswarm'), ...args], { env: { ...process.env, ...env } })
  await requested.promise
  await end(child, 'SIGKILL')
  spy.holds = () => false
  spy.urls.length = 0
}

describe.runIf(has('kubo'))(`import-kubo${needs('kubo')}`, () => {
  test('copies all kinds of pins and the MFS, continues after a kill, and only reads from kubo', async () => {
    const [kubo, peer] = await Promise.all([newKubo(), startPeer({ name: 'home', ipfs: 'helia' })])
    const [folder = '', small = '', direct = '', cbor = '', inline = '', mfs = '', lastChunk = ''] = (await kubo.sh(`
      mkdir -p site/docs; seq 200000 > site/docs/long; echo hello > site/index.html
      ipfs add -Qr --pin-name 'my site' site
      echo small | ipfs add -Q --pin-name 'größe'; echo another | ipfs add -Q > /dev/null
      ipfs pin add -r=false $(seq 99999 | ipfs add -Q --pin=false) | cut -d ' ' -f 2
      echo "{\\"file\\": {\\"/\\": \\"$(echo linked | ipfs add -Q --pin=false)\\"}}" | ipfs dag put --pin
      echo tiny | ipfs add -Q --inline --cid-version 1
      echo note | ipfs files write --create --parents /notes/a.txt; ipfs files stat --hash /
      ipfs refs $(ipfs add -Qn site/docs/long) | tail -1`)).split('\n')
    const spy = await spyOn(kubo)
    const command = ['import-kubo', '--api', `/ip4/127.0.0.1/tcp/${spy.port}`, '--mfs-name', 'files']
    await killAt(spy, lastChunk, peer.env, command)

    const resumed = await pinswarm(peer, '--enc', 'json', ...command)
    expect(resumed).toMatchObject({ code: 0, stderr: expect.stringContaining('private') })
    expect(JSON.parse(resumed.stdout)).toMatchObject({ pins: 6, failed: 0, mfs: 'files' })
    expect(spy.urls.filter((url) => url.includes(small))).toEqual([])
    const pins = await collect(peer.client.pins())
    expect(pins).toHaveLength(7)
    expect(pins.filter(isShared)).toEqual([])
    expect(pins.map(({ cid, name, mode }) => [String(cid), name, mode])).toEqual(expect.arrayContaining([
      [folder, 'my site', 'recursive'],
      [small, 'größe', 'recursive'],
      [direct, '', 'direct'],
      [cbor, '', 'recursive'],
      [inline, '', 'recursive']
    ]))
    expect((await peer.client.names.get('files'))?.current).toMatchObject({ content: mfs, shared: false })

    const shared = await pinswarm(peer, ...command, '--share')
    expect(shared).toMatchObject({ code: 0, stdout: expect.stringContaining('6 pins were already') })
    expect(shared.stderr).toContain('announce_entries')
    expect((await collect(peer.client.pins())).filter(isShared)).toHaveLength(7)
    expect(shared.stdout).toMatch(/Made 6 pins public[^]*files \(public\)/)
    expect(await pinswarm(peer, ...command)).toMatchObject({ code: 0, stderr: expect.not.stringContaining('private') })
    await kubo.sh('echo secret | ipfs files write --create /new.txt; echo unrelated | ipfs add')
    expect(await pinswarm(peer, ...command)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('Copied 1 pin'),
      stderr: expect.stringContaining('this name is shared')
    })
    expect(await collect(peer.client.pins())).toHaveLength(9)
    expect((await peer.client.names.get('files'))?.current.content).toBe(mfs)
    for (const url of spy.urls) {
      expect(url).toMatch(/^\/api\/v0\/(id|repo\/stat|pin\/ls|files\/stat|block\/get)\?.*offline=true/)
    }

    await kubo.stop()
    expect(await pinswarm(peer, 'ipfs', 'verify', '--full')).toMatchObject({ code: 0 })
    expect((await pinswarm(peer, 'cat', 'files/notes/a.txt')).stdout).toBe('note\n')
    expect((await pinswarm(peer, 'cat', `${cbor}/file`)).stdout).toBe('linked\n')
    expect((await pinswarm(peer, 'cat', 'my site/docs/long')).stdout).toMatch(/\n200000\n$/)
  })

  test('copies pins whose content is inlined in their CIDs, alone and in a batch', async () => {
    const [kubo, peer] = await Promise.all([newKubo(), startPeer({ name: 'home', ipfs: 'helia' })])
    for (const words of [['one'], ['two', 'three']]) {
      for (const word of words) await kubo.sh(`echo ${word} | ipfs add --inline --cid-version 1 --pin-name ${word}`)
      expect(await pinswarm(peer, 'import-kubo', '--api', kubo.api.toString())).toMatchObject({ code: 0 })
      for (const word of words) expect((await pinswarm(peer, 'cat', word)).stdout).toBe(`${word}\n`)
    }
  })

  test('checks the space first, and reports each pin that is not complete', async () => {
    const [kubo, peer] = await Promise.all([newKubo(), startPeer({ name: 'home', ipfs: 'helia' })])
    const [good = '', corrupt = '', missing = '', shallow = ''] = (await kubo.sh(`
      seq 400000 | ipfs add -Q
      for word in corrupt missing shallow; do echo "a $word block" | ipfs add -Qw --stdin-name file; done
      echo secret | ipfs files write --create /.env`)).split('\n')
    const damaged = await blockFile(kubo, 'a corrupt block')
    await writeFile(damaged, (await readFile(damaged)).fill(0, 8, 12))
    await rm(await blockFile(kubo, 'a missing block'))
    await peer.client.pin(shallow, { mode: 'direct' })
    const command = ['import-kubo', '--api', kubo.api.toString(), '--mfs-name', 'files']

    await pinswarm(peer, 'settings', 'set', 'storage-limit=2MB')
    expect(await pinswarm(peer, ...command)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('storage-limit')
    })
    expect(await collect(peer.client.pins())).toHaveLength(1)

    await pinswarm(peer, 'settings', 'set', 'storage-limit=1GB')
    const { code, stderr } = await pinswarm(peer, ...command, '--share')
    expect(code).toBe(1)
    expect(stderr).toMatch(new RegExp(`${corrupt}: block \\w+ is corrupt`))
    expect(stderr).toContain(`${missing}: kubo does not have block`)
    expect(stderr).toContain(`${shallow}: the cluster has a direct pin`)
    expect(stderr).toContain('--allow-hidden ".env" with: pinswarm name set files --share')
    const pins = await collect(peer.client.pins())
    expect([pins.length, pins.filter(isShared).map(({ cid }) => String(cid))]).toEqual([3, [good]])
    expect((await peer.client.names.get('files'))?.current.shared).toBe(false)

    const unreachable = await pinswarm(peer, 'import-kubo', '--api', '/ip4/127.0.0.1/tcp/1')
    expect(unreachable).toMatchObject({ code: 1, stderr: expect.stringContaining('Check that kubo is running') })
  })

  test('exits with 4 if there are too few machines for the copies', async () => {
    const [kubo, peer] = await Promise.all([newKubo(), startPeer({ name: 'home', ipfs: 'helia' })])
    await kubo.sh('echo one | ipfs add')
    const env = { ...peer.env, ...kuboEnv(kubo.folder) }
    for (const _ of ['first', 'again']) {
      const result = await pinswarm({ env }, 'import-kubo', '--copies', '2')
      expect(result).toMatchObject({
        code: 4,
        stderr: expect.stringContaining('1 of 2 copies, because too few machines')
      })
    }
  })

  test('switches a server to the embedded store only when it is stopped and has every block', async () => {
    const kubo = await newKubo()
    const spy = await spyOn(kubo)
    const [first = '', lastChunk = ''] =
      (await kubo.sh('cid=$(seq 300000 | ipfs add -Q); echo $cid; ipfs refs $cid | tail -1'))
        .split('\n')
    const peer = await startPeer({ name: 'server', ipfs: kubo.ports.api })
    await peer.client.pin(first)
    const viaSpy = { env: { ...peer.env, CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `/ip4/127.0.0.1/tcp/${spy.port}` } }
    const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) })
    const usesKubo = async (): Promise<boolean> =>
      (await readFile(join(peer.folder, 'service.json'), 'utf8')).includes('ipfshttp')

    expect(await pinswarm(peer, 'import-kubo')).toMatchObject(failure('use --prepare'))
    expect(await pinswarm(peer, 'import-kubo', '--switch')).toMatchObject(failure('a server is running'))
    expect(await pinswarm(peer, 'import-kubo', '--prepare', '--share')).toMatchObject(failure('--share cannot'))
    expect(await pinswarm(peer, 'import-kubo', '--prepare', '--storage-limit=1MB'))
      .toMatchObject(failure('Raise the limit with --storage-limit'))
    await killAt(spy, lastChunk, viaSpy.env, ['import-kubo', '--prepare'])
    expect(await pinswarm(peer, 'import-kubo', '--prepare', '--storage-limit=10GB')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Copied 1 pin'),
      stderr: expect.stringContaining('--switch --storage-limit 10GB')
    })

    const later = await kubo.sh('echo "added later" | ipfs add -Qw --stdin-name file')
    await peer.client.pin(later)
    await peer.stop()
    expect(await pinswarm(peer, 'import-kubo', '--switch', '--storage-limit=1MB')).toMatchObject(failure('exceeds'))
    expect(await pinswarm(peer, 'import-kubo', '--switch', '--store=other')).toMatchObject(failure('the same --store'))
    const file = await blockFile(kubo, 'added later')
    const bytes = await readFile(file)
    await writeFile(file, 'rotten')
    expect(await pinswarm(peer, 'import-kubo', '--switch')).toMatchObject(failure(`${later}: block`))
    expect(await usesKubo()).toBe(true)
    await writeFile(file, bytes)
    expect(await pinswarm(viaSpy, 'import-kubo', '--switch')).toMatchObject({ code: 0 })
    expect([await usesKubo(), spy.urls.filter((url) => url.includes(first))]).toEqual([false, []])
    const document = JSON.parse(await readFile(join(peer.folder, 'service.json'), 'utf8')) as JsonObject
    expect(readConfig(document, { CLUSTER_HELIA_NETWORK: 'public' }, { peername: '' }).config.ipfsConnector)
      .toMatchObject({ helia: { network: 'public', serve: 'shared' } })
    expect(await pinswarm(peer, 'import-kubo', '--switch')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('Nothing to do')
    })

    await kubo.stop()
    await peer.start()
    await expect.poll(async () => await collect(peer.client.json.statusAll({ filter: 'pinned' })), eventually)
      .toHaveLength(
        2
      )
    expect(await pinswarm(peer, 'ipfs', 'gc')).toMatchObject({ code: 0 })
    expect(await pinswarm(peer, 'ipfs', 'verify', '--full')).toMatchObject({ code: 0 })
    expect((await pinswarm(peer, 'cat', `${later}/file`)).stdout).toBe('added later\n')
  })
})
