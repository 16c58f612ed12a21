/** Follows a takedown notice from its URL to the erased bytes, with one holder offline and one that uses kubo. */
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runClient } from '../../../node/commands/client.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { untilCandidates } from '../../candidates.ts'
import { documented } from '../../network/community/manual.ts'
import { filesBelow } from '../../network/service/search.ts'
import { runInProcess } from '../../node/commands/run-in-process.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { has, needs } from '../../prerequisites.ts'
import { createPeerProcess } from '../../processes.ts'
import { createKubo } from '../programs.ts'
import { eventually, started } from './daemons.ts'

const [name, secret] = ['users/ana/photos', randomBytes(32).toString('hex')]

async function startServer (title: string, ipfs: number | 'helia', args?: readonly string[]) {
  const env = {
    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'root:password',
    CLUSTER_GATEWAY_LISTENMULTIADDRESS: ipfs === 'helia' ? '/ip4/127.0.0.1/tcp/0' : ''
  }
  const peer = await started(await createPeerProcess({ name: title, ipfs, secret, env }), args)
  const client = new ClusterClient({ url: peer.base, credentials: { user: 'root', password: 'password' } })
  const HOME = await temporaryFolder()
  const runAs = (credentials: string) => async (...words: readonly string[]) =>
    await runInProcess(runClient, ['--force-http', '--host', peer.host, ...words], {
      env: { HOME, CLUSTER_CREDENTIALS: credentials }
    })
  return {
    ...peer,
    client,
    runAs,
    run: runAs('root:password'),
    gateway: async (path: string): Promise<string> =>
      (await client.json.request('GET', '/sharing') as { url: string }).url + path,
    stores: async (bytes: Buffer) => (await filesBelow(peer.folder)).some((file) => file.includes(bytes))
  }
}

const statusOf = async (url: string): Promise<number> => (await fetch(url, { method: 'HEAD' })).status

it.runIf(has('kubo'))(
  `a file is taken down, erased, and stays down${needs('kubo')}`,
  { timeout: 240_000 },
  async () => {
    const home = await startServer('home', 'helia')
    const bootstrap = ['--bootstrap', String((await home.client.id()).addresses[0])]
    const north = await startServer('north', 'helia', bootstrap)
    const south = await startServer('south', (await started(await createKubo())).apiPort, bootstrap)
    await untilCandidates(home.client, 3)
    const { token } = await home.client.tokens.create({ owner: 'ana', scopes: ['publish', 'share'], maxBytes: 1e8 })
    const [ana, photos, bad] = [home.runAs(token), await temporaryFolder(), randomBytes(600_000)]
    const traces = [bad.subarray(0, 64), bad.subarray(-64)]
    const publish = async (...more: string[]) =>
      await ana('publish', photos, '--name', name, '--share', '--wait', ...more)
    await mkdir(join(photos, 'trip'))
    for (const [path, content] of [['trip/bad.jpg', bad], ['trip/good.jpg', 'good'], ['old.txt', 'old']] as const) {
      await writeFile(join(photos, path), content)
    }
    expect(await publish()).toMatchObject({ code: 0 })
    await rm(join(photos, 'old.txt'))
    expect(await publish()).toMatchObject({ code: 0 })
    // A private name stores the same file with its mode and time, which gives it another CID.
    expect(await ana('publish', photos, '--name', 'users/ana/copy', '--wait')).toMatchObject({ code: 0 })
    const { current } = await home.client.names.get('users/ana/copy') ?? expect.unreachable()
    const { url: link } = await home.client.links.create({ cid: current.cid, path: 'content/trip' })
    const path = `/name/${encodeURIComponent(name)}/trip/`
    const notice = await home.gateway(`${path}bad.jpg`)
    await expect.poll(async () => await Promise.all(traces.map(north.stores)), eventually).toEqual([true, true])
    await north.stop('SIGKILL')

    const denial = await home.run(...documented('docs/sharing.md', 'pinswarm deny', { URL: notice }).slice(1))
    const [, cid = ''] = /Denied (\w+)/.exec(denial.stderr) ?? []
    expect([denial.code, denial.stderr]).toEqual([1, expect.stringContaining('north did not confirm')])
    expect(denial.stdout.match(/\/trip\/bad.jpg$|^Private links|^ {2}ana$/gm)).toHaveLength(5)
    const urls = [notice, `${link}/bad.jpg`, await home.gateway(`/ipfs/${cid}`), `${link}/good.jpg`]
    expect(await Promise.all(urls.map(statusOf))).toEqual([410, 410, 410, 200])
    expect((await home.run('deny', '--list')).stdout).toMatch(/^Qm\w+ .*notice 17$/m)
    expect(await home.run('pin', 'erase', cid))
      .toMatchObject({ code: 1, stderr: expect.stringMatching(/Nothing of \w+ was erased[^]*users\/ana\/photos@/) })

    const erasure = await home.run(
      ...documented('docs/sharing.md', 'pinswarm erase CID', { CID: cid }).slice(1),
      '--yes'
    )
    expect(erasure.code).toBe(1)
    expect(erasure.stderr).toMatch(/erased too:\n.*\/old.txt\nThese private links will end/)
    expect(erasure.stderr.match(/(?<=remain on )\w+/g)?.toSorted()).toEqual(['north', 'south'])
    expect(await Promise.all(traces.map(home.stores))).toEqual([false, false])

    // The request survives a crash of the server that has made it.
    await home.stop('SIGKILL')
    await home.start()
    await north.start(bootstrap)
    await expect.poll(async () => (await home.run('erase', '--list')).stdout.match(/^Open on \w+/gm), eventually)
      .toEqual(['Open on south'])
    expect(await Promise.all(traces.map(north.stores))).toEqual([false, false])
    for (const server of [home, north]) {
      expect(await statusOf(await server.gateway(`/ipfs/${cid}`))).toBe(410)
      expect(await (await fetch(await server.gateway(`${path}good.jpg`))).text()).toBe('good')
    }

    const refusal = /has denied "(?:\S+\/)?trip\/bad.jpg" \(notice 17\)/
    for (const attempt of [
      publish,
      async () => await publish('--preserve-mtime'),
      async () => await north.run('add', '-r', photos)
    ]) {
      expect((await attempt()).stderr).toMatch(refusal)
    }
    expect((await south.run('pin', 'add', cid)).stderr).toContain('has denied')
    const restored = join(await temporaryFolder(), 'copy')
    expect(await ana('get', 'users/ana/copy', '-o', restored)).toMatchObject({ code: 0 })
    expect(await readFile(join(restored, 'trip/good.jpg'), 'utf8')).toBe('good')

    expect(await south.run('ipfs', 'gc', '--local')).toMatchObject({ code: 0 })
    expect(await home.run('erase', '--list')).toMatchObject({ code: 0 })
    expect(await home.run('deny', '--undo', cid)).toMatchObject({ code: 0 })
    expect(await publish()).toMatchObject({ code: 0 })
    expect(await statusOf(await home.gateway(`${path}bad.jpg`))).toBe(200)
  }
)
