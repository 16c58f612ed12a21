/** Runs the Pinning Service API for customers whose real kubos are behind NAT. */
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import { documented } from '../community/manual.ts'
import { Daemon } from '../daemon.ts'
import { Kubo } from '../public-ipfs/kubo.ts'
import { eventually } from '../schedule.ts'
import { startPinningService } from './pinning-service.ts'

it.runIf(has('network', 'kubo'))(`each customer has only their own pins${needs('network', 'kubo')}`, async () => {
  const dht: Kubo[] = []
  const { internet, server, ip4, url, tokenOf } = await startPinningService(async (network) => {
    dht.push(await Kubo.start(network, 'dht', 'dhtserver', []))
    return dht[0]?.address ?? ''
  })
  async function customer (owner: string, scopes: string) {
    const [token, host] = [await tokenOf(owner, scopes), await (await internet.lan(`${owner}-router`)).host(owner)]
    // Without a bootstrapper, the kubo can reach the server only through `delegates`.
    const kubo = await Kubo.start(internet, owner, 'dhtclient', [], { site: { host, ip4: '192.168.1.2' } })
    const remote = async (text: string, values = {}): Promise<string> =>
      await kubo.shell(documented('docs/customers.md', `ipfs pin remote ${text}`, values).join(' '))
    await remote('service add', { 'https://pins.example.org': url, TOKEN: token })
    const commands = new Daemon(internet, host, { CLUSTER_CREDENTIALS: token })
    const pinswarm = async (...args: string[]): Promise<string> =>
      await commands.run(['pinswarm', '--force-http', `--host=http://${ip4}:9094`, ...args])
    const request = async (method: string, path: string): Promise<string> =>
      await host.run(['curl', '-sX', method, '-H', `Authorization: Bearer ${token}`, url + path])
    return { kubo, remote, pinswarm, request }
  }
  const [ana, ben] = [await customer('ana', 'publish'), await customer('ben', 'publish,share')]
  const addFolder = async ({ kubo }: typeof ana, path: string): Promise<string> =>
    await kubo.shell(`mkdir -p ${path}/sub; head -c 3000000 /dev/urandom > ${path}/sub/large; echo a > ${path}/small
      ipfs add -Qr --pin=false ${path}`)
  const [photos, site] = [join(internet.folder, 'photos'), join(internet.folder, 'site')]
  const [secret, shared] = [await addFolder(ana, photos), await addFolder(ben, site)]

  // The command returns once the pin is complete. Afterwards, only the cluster has the content.
  expect(await ana.remote('add', { CID: secret })).toContain('pinned')
  expect(await ben.remote('add', { CID: shared })).toContain('pinned')
  for (const { kubo } of [ana, ben]) await kubo.shell('ipfs repo gc')
  await expect(ana.kubo.shell(`ipfs --offline ls ${secret}`)).rejects.toThrow('not found')

  // A private pin is read with the token, and a public one by anyone, who finds the server in the DHT.
  const [name = ''] = /users\/ana\/pins\/\w+/.exec(await ana.pinswarm('name', 'ls')) ?? []
  await ana.pinswarm('get', name, '-o', `${photos}-restored`)
  const visitor = await Kubo.start(internet, 'visitor', 'dhtclient', dht)
  await eventually(async () => expect(await visitor.shell(`ipfs routing findprovs ${shared}`)).not.toBe(''))
  await visitor.shell(`ipfs --timeout=60s get ${shared} -o ${site}-restored`)
  for (const path of [photos, site]) expect(await visitor.shell(`diff -r ${path} ${path}-restored`)).toBe('')

  // The second customer asks for the private CID, which the server stores, and which nobody else can supply.
  expect(await ben.remote('ls')).toMatch(new RegExp(`^${shared}\\s+pinned\\s+photos$`))
  await ben.remote('add', { CID: `--background ${secret}` })
  await expect(ben.kubo.shell(`ipfs --timeout=5s ls ${secret}`)).rejects.toThrow('deadline exceeded')
  expect(await ben.kubo.shell('ipfs pin remote ls --service=store --status=queued')).toContain(secret)
  await expect(ben.pinswarm('cat', `${secret}/small`)).rejects.toThrow('cannot read by CID')
  const { results: [pin] } = JSON.parse(await ana.request('GET', '/pins')) as { results: Array<{ requestid: string }> }
  for (const method of ['GET', 'DELETE']) {
    expect(await ben.request(method, `/pins/${pin?.requestid}`)).toContain('pin not found')
  }
  await ben.kubo.shell('ipfs pin remote rm --service=store --status=queued,pinned --force')
  expect(await ben.kubo.shell('ipfs pin remote ls --service=store --status=queued,pinned')).toBe('')
  expect(await ana.remote('ls')).toContain(secret)
  expect(await server.run(['pinswarm', 'customers'])).toMatch(/^ana +1 +1 +300\d{4} .*\nben +0 +0 +0 /m)
})
