/** Fresh kubos fetch more blocks over HTTPS than the burst of the gateway's default rate limit allows. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import { Internet } from '../internet.ts'
import { gatewayAddress, HttpsProvider } from './https-provider.ts'

const fileCount = Number(process.env['MANY_FILES'] ?? 4000)
const visitors = Array.from({ length: Number(process.env['MANY_FILES_VISITORS'] ?? 3) }, (_, index) => index + 1)

let internet: Internet
let provider: HttpsProvider
let folder: string
let root: string

describe.runIf(has('network', 'kubo', 'caddy'))(`a large shared folder${needs('network', 'kubo', 'caddy')}`, () => {
  beforeAll(async () => {
    internet = await Internet.create()
    provider = await HttpsProvider.start(internet)
    const { peer } = provider
    await peer.host.shell(
      `nft 'table inet filter { chain input { type filter hook input priority 0; tcp dport 4011 ct state new drop; }; }'`
    )
    folder = join(internet.folder, 'files')
    await mkdir(folder)
    for (let number = 0; number < fileCount; number++) {
      await writeFile(join(folder, `${number}`), `${number} `.repeat(100))
    }
    root = (await peer.ctl('add', '-Q', '-r', folder)).trim()
    await peer.ctl('share', root)
    expect(await provider.addressesInDht(root)).toContain(gatewayAddress)
  })

  afterAll(async () => await internet.remove())

  it.for(visitors)('reaches fresh kubo %i over HTTPS, with no request refused', async (number) => {
    const visitor = await provider.visitor()
    const [copy, start] = [`${folder}-${number}`, performance.now()]
    // `pin add` sends the most concurrent requests.
    const outcome = await visitor.shell(`ipfs --timeout=${60 + fileCount / 100}s pin add ${root}`).catch(String)
    const responses = await provider.responsesTo(visitor)
    const seconds = ((performance.now() - start) / 1000).toFixed(0)
    process.stdout.write(`${fileCount} files, ${seconds} s, responses by status: ${JSON.stringify(responses)}\n`)
    expect(outcome).toBe(`pinned ${root} recursively`)
    expect(Object.keys(responses)).toEqual(['200'])
    await visitor.shell(`ipfs --offline get -o ${copy} ${root}; diff -r ${folder} ${copy}; ipfs shutdown`)
  })
})
