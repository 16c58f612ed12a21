/** Real daemons under the conditions of a system service: a boot in progress, a sandbox, and commands from root. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chown, mkdir, readFile, stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { hasNamespaces, inNamespace } from '../../namespace.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { freePort } from '../../ports.ts'
import { createPeerProcess, end, type PeerProcess, type PeerSettings, programPath, run } from '../../processes.ts'

const timeout = 200_000
const patiently = { timeout: 90_000, interval: 200 }
const canSandbox = hasNamespaces && process.getuid?.() === 0

async function newServer (settings: Partial<PeerSettings> = {}): Promise<PeerProcess> {
  const server = await createPeerProcess({ name: 'service', secret: 'ab'.repeat(32), ipfs: 'helia', ...settings })
  onTestFinished(async () => {
    await server.stop('SIGKILL')
    await server.remove()
  })
  return server
}

test.skipIf(!hasNamespaces).each([
  ['CLUSTER_LISTENMULTIADDRESS', '/ip4/10.8.0.1/tcp/9096,/ip4/10.8.0.1/udp/9098/webrtc-direct'],
  ['CLUSTER_GATEWAY_LISTENMULTIADDRESS', '/ip4/10.8.0.1/tcp/8090']
])('waits for the address in %s, and starts once it exists [skipped where absent: unshare, ip]', { timeout }, async (
  name,
  address
) => {
  const { env } = await newServer({ env: { [name]: address } })
  // A line on stdin brings the address up.
  const script = 'exec 3<&0; (read _ <&3 && ip address add 10.8.0.1/32 dev lo) & exec "$@"'
  const [program, ...args] = inNamespace(
    ['sh', '-c', script, 'sh', process.execPath, programPath('ipfs-cluster-service'), 'daemon']
  )
  const daemon = spawn(program, args, { env: { ...process.env, ...env } })
  onTestFinished(async () => await end(daemon, 'SIGKILL'))
  let log = ''
  daemon.stderr.on('data', (data: Buffer) => log += data.toString())
  await expect.poll(() => log, patiently).toMatch(/waiting for a listen address: .*10\.8\.0\.1/)
  daemon.stdin.end('\n')
  await expect.poll(() => log, patiently).toContain('READY')
  await end(daemon)
  expect(daemon.exitCode).toBe(0)
})

test('waits for its source, also through a reload, and can be stopped meanwhile', { timeout }, async () => {
  const [server, port] = [await newServer(), await freePort()]
  const path = join(server.folder, 'service.json')
  const document = await readFile(path)
  await writeFile(path, JSON.stringify({ source: `http://127.0.0.1:${port}/` }))
  const warnings = (): number => server.log().split('waiting for the source').length - 1

  const stopped = expect(server.start()).rejects.toThrow('exited with 0')
  await expect.poll(warnings, patiently).toBe(1)
  await server.stop()
  await stopped

  const started = server.start()
  await expect.poll(warnings, patiently).toBe(2)
  process.kill(server.pid(), 'SIGHUP')
  const statuses = [503, 429]
  const source = createServer((_, response) => response.writeHead(statuses.shift() ?? 200).end(document))
  onTestFinished(() => source.close().closeAllConnections())
  await once(source.listen(port, '127.0.0.1'), 'listening')
  await started
  expect([statuses, warnings()]).toEqual([[], 2])
})

test.skipIf(!canSandbox)(
  'a running server refuses a disk that it cannot write [as root only]',
  { timeout },
  async () => {
    const root = await temporaryFolder()
    const [readOnly, foreign, usable] = [join(root, 'read-only'), join(root, 'foreign'), join(root, 'usable')]
    await Promise.all([readOnly, foreign].map(async (folder) => await mkdir(folder, { mode: 0o755 })))
    await chown(foreign, 1234, 1234)
    // Like ProtectSystem=strict, the mount is read-only only for the daemon. Without capabilities, it obeys permissions.
    const script = `mount --bind -o ro '${readOnly}' '${readOnly}' && exec setpriv --bounding-set=-all "$@"`
    const server = await newServer({ launcher: ['unshare', '-m', 'sh', '-c', script, 'sh'] })
    const disk = async (...args: string[]) => {
      const { code, stdout, stderr } = await run('pinswarm', ['store', 'disk', ...args], { env: server.env })
      return { code, text: (String(stdout) + stderr).replaceAll('\n', ' ') }
    }
    const states = async (): Promise<readonly string[]> =>
      (JSON.parse((await disk('ls', '--json')).text) as Array<{ state: string }>).map(({ state }) => state)
    await server.start()

    expect(await disk('add', readOnly)).toEqual({
      code: 1,
      text: expect.stringContaining(`ReadWritePaths=-${readOnly}`)
    })
    expect(await disk('add', foreign)).toEqual({ code: 1, text: expect.stringContaining(`chown -R 0 ${foreign}`) })
    expect(await states()).toEqual(['active'])
    expect(spawnSync('chown', ['-R', '0', foreign]).status).toBe(0)
    expect(await disk('add', foreign)).toEqual({ code: 0, text: expect.stringContaining('The running server uses it') })

    await server.stop()
    expect(await disk('add', readOnly)).toEqual({ code: 0, text: expect.stringContaining('Start the server') })
    await server.start()
    await expect.poll(states, patiently).toEqual(['active', 'active', 'unwritable'])

    await server.stop()
    await chown(join(server.folder, 'helia'), 1234, 1235)
    expect(await disk('add', usable)).toMatchObject({ code: 0 })
    for (const path of [usable, join(usable, 'store-id')]) {
      expect(await stat(path)).toMatchObject({ uid: 1234, gid: 1235 })
    }
  }
)
