/** Tests `unshare --ipns` against a mock server that reports the signers of a name. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { runInProcess } from '../run-in-process.ts'

const own = { name: 'site', address: 'k51a', signer: 'home', state: 'published' }
const other = { ...own, signer: 'attic', state: 'remote' }

it.each([
  ['this machine', [own], 0, 'cannot be withdrawn', ['/sharing/ipns/k51a']],
  ['another machine', [other], 1, 'Run this command on attic', []],
  ['both machines', [own, other], 1, 'attic still signs /ipns/k51a', ['/sharing/ipns/k51a']]
])('reports whether the address is detached if its key is on %s', async (_, ipns, code, text, expected) => {
  const sharing = { url: '', serves_all: false, public_network: true, kubo: false, ipns_addresses: true, ipns }
  const deleted: unknown[] = []
  const server = createServer(({ method, url }, response) => {
    if (method !== 'DELETE') return void response.end(JSON.stringify(sharing))
    deleted.push(url)
    response.writeHead(204).end()
  }).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const host = `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`
  expect(await runInProcess(runClient, ['--host', host, 'unshare', '--ipns', 'site']))
    .toMatchObject({ code, stderr: expect.stringContaining(text) })
  expect(deleted).toEqual(expected)
})
