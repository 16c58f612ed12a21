/** Tests the container's entrypoint and health check and the systemd unit, without Docker or a running systemd. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { access, chmod, mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { delimiter, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { folderAt, inspectFolder } from '../../../node/folder/folder.ts'
import { exists } from '../../../node/folder/setup.ts'
import { programFolder } from '../../built.ts'
import { hasNamespaces, inNamespace } from '../../namespace.ts'
import { createPeerProcess, programPath } from '../../processes.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const root = join(import.meta.dirname, '../../..')
let home = ''
beforeEach(async () => {
  home = await temporaryFolder()
})

async function runs (program: string, args: readonly string[], env: NodeJS.ProcessEnv) {
  const child = spawn(program, args, { env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] })
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  return { code: code as number | null, stdout, stderr }
}

test('the entrypoint creates a configuration once and passes its arguments to the program', async () => {
  const bin = join(home, 'bin')
  await mkdir(bin)
  await writeFile(
    join(bin, 'ipfs-cluster-service'),
    `#!/bin/sh\nexec "${process.execPath}" "${programPath('ipfs-cluster-service')}" "$@"\n`
  )
  await chmod(join(bin, 'ipfs-cluster-service'), 0o755)
  const folder = join(home, 'data')
  const env = {
    PATH: [bin, process.env['PATH'] ?? ''].join(delimiter),
    IPFS_CLUSTER_PATH: folder,
    IPFS_CLUSTER_CONSENSUS: 'crdt',
    IPFS_CLUSTER_IPFS: 'helia',
    CLUSTER_SECRET: 'cd'.repeat(32)
  }
  const start = async (...args: string[]) => await runs('sh', [join(root, 'docker/entrypoint.sh'), ...args], env)
  const first = await start('config', 'export', '--for', 'nobody')
  expect([first.code, first.stdout]).toEqual([
    1,
    expect.stringContaining('Initializing default configuration') as string
  ])
  expect(first.stderr).toContain('invalid --for "nobody": expected go')
  const config = await readFile(join(folder, 'service.json'), 'utf8')
  expect(config).toContain('"helia"')
  expect(config).toContain('cd'.repeat(32))
  const second = await start('version')
  expect([second.code, second.stdout]).toEqual([
    0,
    expect.stringContaining(`Found IPFS cluster configuration at ${folder}`) as string
  ])
  expect(await readFile(join(folder, 'service.json'), 'utf8')).toBe(config)
})

test('the health check exits with 0 for a running peer that requires credentials, and with 1 for a stopped one', async () => {
  const peer = await createPeerProcess({
    name: 'healthy',
    secret: 'ab'.repeat(32),
    ipfs: 'helia',
    env: { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'user:word' }
  })
  const check = async () =>
    await runs(process.execPath, [join(root, 'docker/healthcheck.mjs')], {
      CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: peer.host.replace('127.0.0.1', '0.0.0.0')
    })
  try {
    await peer.start()
    expect(await check()).toMatchObject({ code: 0, stderr: '' })
    await peer.stop()
    expect(await check()).toMatchObject({ code: 1, stderr: expect.stringContaining('ECONNREFUSED') as string })
  } finally {
    await peer.stop()
    await peer.remove()
  }
})

test('the health check fails if IPFS is unreachable, and passes while the pinset is syncing', async () => {
  let missing = ['sync']
  const server = createServer((_, response) => {
    response.writeHead(missing.length === 0 ? 200 : 503).end(JSON.stringify({ ready: missing.length === 0, missing }))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => {
    server.close()
  })
  const check = async () =>
    await runs(process.execPath, [join(root, 'docker/healthcheck.mjs')], {
      CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`
    })
  expect(await check()).toMatchObject({ code: 0, stderr: '' })
  missing = ['ipfs', 'sync']
  expect(await check()).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('IPFS is not responding') as string
  })
})

/**
 * A shell script that starts the peers of the compose file on loopback addresses, and prints how many peers the first
 * peer sees.
 */
const composeScript = `
set -e
cd "$HOME"
mkdir bin shared
printf '#!/bin/sh\\nexec "%s" "%s/ipfs-cluster-service.js" "$@"\\n' "$NODE" "$PROGRAMS" > bin/ipfs-cluster-service
chmod +x bin/ipfs-cluster-service
printf '127.0.0.1 localhost one\\n127.0.0.2 two\\n127.0.0.3 three\\n' > hosts
mount --bind hosts /etc/hosts
export PATH="$HOME/bin:$PATH" IPFS_CLUSTER_SHARED="$HOME/shared" CLUSTER_MDNSINTERVAL=0s
at=0
for name in one two three; do
  at=$((at + 1))
  on=/ip4/127.0.0.$at/tcp
  HOSTNAME=$name IPFS_CLUSTER_PATH="$HOME/$name" CLUSTER_LISTENMULTIADDRESS=$on/9096 CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS=$on/9094 CLUSTER_IPFSPROXY_LISTENMULTIADDRESS=$on/9095 CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS=$on/9097 \\
    sh "$ROOT/docker/entrypoint.sh" daemon > $name.log 2>&1 &
  members="$members $!"
done
seen=0
for _ in $(seq 60); do
  "$NODE" "$ROOT/docker/healthcheck.mjs" 2> /dev/null && seen=$("$NODE" "$PROGRAMS/ipfs-cluster-ctl.js" peers ls | grep -c '^12D3')
  [ "$seen" = 3 ] && break
  sleep 0.5
done || true
echo "$seen"
kill $members
wait
`

test.skipIf(!hasNamespaces).each(['crdt', 'raft'])(
  'the peers of the compose file form one %s cluster on the first start [skipped where absent: unshare, ip]',
  async (consensus) => {
    const compose = await readFile(join(root, 'docker/compose.yaml'), 'utf8')
    const valuesOf = (key: string): readonly string[] =>
      [...compose.matchAll(new RegExp(`^ +${key}: (.+)$`, 'gm'))].map(([, value = '']) => value)
    expect([valuesOf('hostname'), [...compose.matchAll(/^ {2}(\w+):\n {4}<<: \*member/gm)].map(([, name]) => name)])
      .toEqual([['one', 'two', 'three'], ['one', 'two', 'three']])
    expect(await readFile(join(root, 'Dockerfile'), 'utf8')).toMatch(
      new RegExp(`install -d -o node .*${valuesOf('IPFS_CLUSTER_SHARED')[0]}$`, 'm')
    )
    const [program, ...args] = inNamespace(['sh', '-c', composeScript])
    const { stdout, stderr } = await runs(program, args, {
      HOME: home,
      NODE: process.execPath,
      IPFS_CLUSTER_CONSENSUS: consensus,
      ROOT: root,
      PROGRAMS: programFolder,
      IPFS_CLUSTER_IPFS: valuesOf('IPFS_CLUSTER_IPFS')[0]
    })
    expect([stdout.trim(), stderr]).toEqual(['3', ''])
    const folders = ['one', 'two', 'three'].map((name) => folderAt(join(home, name)))
    const keys = await Promise.all(
      folders.map(async (folder) => (await inspectFolder(folder, {})).config.cluster.memberListKey)
    )
    const isManager = await Promise.all(folders.map(async (folder) => await exists(folder.at('manager.key'))))
    expect([new Set(keys).size, isManager.filter(Boolean).length]).toEqual([1, consensus === 'crdt' ? 1 : 0])
  },
  120_000
)

test('every file that the Dockerfile copies exists, and the image runs as an unprivileged user', async () => {
  const dockerfile = await readFile(join(root, 'Dockerfile'), 'utf8')
  const copied = [...dockerfile.matchAll(/^COPY (?!--from)(.+)$/gm)].flatMap(([, words = '']) =>
    words.split(' ').filter((word) => !word.startsWith('--')).slice(0, -1)
  )
  expect(copied).toContain('docker/entrypoint.sh')
  for (const path of copied) await access(join(root, path))
  expect(dockerfile.indexOf('USER node')).toBeGreaterThan(dockerfile.lastIndexOf('RUN '))
  expect(spawnSync('sh', ['-n', join(root, 'docker/entrypoint.sh')]).status).toBe(0)
})

const systemd = spawnSync('systemd-analyze', ['--version']).status === 0

test.skipIf(!systemd)(
  'systemd-analyze accepts the unit and rates its exposure as low [skipped where absent: systemd-analyze]',
  async () => {
    const unit = await readFile(join(root, 'docs/ipfs-cluster.service'), 'utf8')
    const path = join(home, 'ipfs-cluster.service')
    // Replace ExecStart, because `systemd-analyze verify` requires the program to exist.
    await writeFile(path, unit.replace(/^ExecStart=\S+/m, 'ExecStart=/bin/true'))
    const { status, stdout, stderr } = spawnSync('systemd-analyze', ['verify', '--man=no', path], { encoding: 'utf8' })
    expect([status, stdout + stderr]).toEqual([0, ''])
    const { stdout: report } = spawnSync('systemd-analyze', ['security', '--offline=yes', '--threshold=25', path], {
      encoding: 'utf8'
    })
    expect(Number(/exposure level for .*: ([\d.]+)/.exec(report)?.[1]), report).toBeLessThan(2.5)
  }
)
