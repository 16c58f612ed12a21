/** Runs the manual's commands for customers against a real server with a password. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { runService } from '../../../../node/commands/service/program.ts'
import { createNodePeer } from '../../../../node/peer.ts'
import { ClusterClient } from '../../../../src/api/client.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const page = await readFile(new URL('../../../../docs/customers.md', import.meta.url), 'utf8')
const [, recipe = ''] = /^## Add a customer$([^]*?)^## /m.exec(page) ?? []
const [[, ...createToken] = [], ...customerCommands] = Array.from(
  recipe.matchAll(/^ +(pinswarm [^#\n]*)/gm),
  ([, line = '']) => line.trim().split(' ')
)

test('a customer who follows the manual stores only ciphertext, and the operator sees the usage', async () => {
  const home = await temporaryFolder()
  const anyPort = '/ip4/127.0.0.1/tcp/0'
  const environment = {
    IPFS_CLUSTER_PATH: join(home, 'server'),
    CLUSTER_MDNSINTERVAL: '0s',
    CLUSTER_LISTENMULTIADDRESS: anyPort,
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: anyPort,
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: anyPort,
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort,
    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'root:password'
  }
  const peer = await createNodePeer({ folder: environment.IPFS_CLUSTER_PATH, environment })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const url = `http://127.0.0.1:${peer.restAddresses()[0]?.split('/').at(-1)}`
  const admin = new ClusterClient({ url, credentials: { user: 'root', password: 'password' } })
  await vi.waitFor(async () => expect(await admin.metrics('freespace')).toHaveLength(1), 30_000)
  await mkdir(join(home, 'photos'))
  await writeFile(join(home, 'photos/diary.txt'), 'a secret')

  const token = (await runInProcess(runService, createToken, { env: environment })).stdout.trim()
  const env = { CLUSTER_CREDENTIALS: token, XDG_CACHE_HOME: join(home, 'cache'), XDG_STATE_HOME: join(home, 'state') }
  const values = new Map(['key.txt', 'photos', 'restored'].map((name) => [name, join(home, name)]))
  values.set('https://store.example.org', url)
  for (const [, ...words] of customerCommands) {
    const args = words.map((word) => values.get(word) ?? word)
    const { code, stdout, stderr } = await runInProcess(runClient, ['--force-http', ...args], { env })
    expect(code, `${words.join(' ')}: ${stderr}`).toBe(0)
    if (words.includes('keygen')) values.set('age1…', stdout.trim())
  }
  expect(await readFile(join(home, 'restored/diary.txt'), 'utf8')).toBe('a secret')
  const stored = await admin.json.request('GET', '/customers')
  expect(stored).toMatchObject({ customers: [{ owner: 'ana', names: 1, bytes: 65_536, max_bytes: 1e10 }] })
  const block = async (query = ''): Promise<string> => {
    const headers = { authorization: `Bearer ${token}` }
    return await (await fetch(`${url}/names/users%2Fana%2Fphotos/block${query}`, { headers })).text()
  }
  expect(await block()).toMatch(/[a-z2-7]{77}/)
  expect(await block()).not.toContain('diary')
  expect(await block('?links=0.0')).toMatch(/^age-encryption\.org\/v1\n/)
  const plain = ['--force-http', '--host', url, 'publish', join(home, 'note.txt'), '--name', 'users/ana/plain']
  await writeFile(plain[4] ?? '', 'plaintext')
  expect((await runInProcess(runClient, plain, { env })).stderr).toContain('this token accepts no plaintext')
}, 60_000)
