/** Follows docs/sharing.md with two daemons, each of which has a gateway. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test, vi } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { createWithGateway, type GatewayMachine, sharedMachines } from './support.ts'

const machines = sharedMachines()
let first: GatewayMachine
let second: GatewayMachine

beforeAll(async () => {
  first = await createWithGateway(machines, 'first')
  second = await createWithGateway(machines, 'second')
  await first.start()
  await second.start('join', await first.invite())
  await vi.waitFor(async () => expect(await first.servers()).toBe(2))
})

const served = (text: string) => ({ status: 200, text })
const refused = { status: 404 }

/** Creates a link on the first machine, and returns its path. */
const share = async (args: string): Promise<string> => new URL(await first.pinswarm(`share ${args}`)).pathname

async function expectOnBoth (path: string, reply: object): Promise<void> {
  expect(await first.visit(path)).toMatchObject(reply)
  await expect.poll(async () => await second.visit(path)).toMatchObject(reply)
}

test('a private link opens only its own path, and the CID stays private', async () => {
  const folder = join(await temporaryFolder(), 'photos')
  await mkdir(join(folder, 'trip'), { recursive: true })
  await writeFile(join(folder, 'trip/beach.txt'), 'sand')
  await writeFile(join(folder, 'diary.txt'), 'secret')
  const cid = (await first.pinswarm(`add -r -Q --wait ${folder}`)).trim()
  const link = await share('--private photos/trip')
  await expectOnBoth(`${link}/beach.txt`, served('sand'))

  const guessed = link.replace(/pwl_./, (start) => start === 'pwl_a' ? 'pwl_b' : 'pwl_a')
  for (const path of [`${link}/diary.txt`, `${guessed}/beach.txt`, `/ipfs/${cid}/trip/beach.txt`]) {
    await expectOnBoth(path, refused)
  }
  for (const { log } of [first, second]) expect(log()).not.toContain(link.slice('/s/'.length))
})

test('a private link ends when it expires, and when its file is removed, even if the file is restored', async () => {
  await first.add('note', '--wait')
  const [lasting, expiring] = [await share('--expire-in 1d note'), await share('--expire-in 2s note')]
  await expectOnBoth(lasting, served('note'))
  await expect.poll(async () => await first.visit(expiring)).toMatchObject(refused)
  await expectOnBoth(expiring, refused)

  await first.pinswarm('pin rm note')
  await expectOnBoth(lasting, refused)
  await first.pinswarm('pin restore note')
  await expectOnBoth(await share('--private note'), served('note'))
  await expectOnBoth(lasting, refused)
})

test('a revocation reaches a running and a stopped server, and survives kill -9', async () => {
  await first.add('report', '--wait')
  const links = [await share('--private report'), await share('--private report'), await share('--private report')]
  const [kept = '', early = '', late = ''] = links
  for (const link of links) await expectOnBoth(link, served('report'))

  // The command succeeds only once every server has confirmed the revocation.
  await first.pinswarm(`unshare http://localhost${early}`)
  expect(await second.visit(early)).toMatchObject(refused)
  await second.stop('SIGKILL')
  await expect(first.pinswarm(`unshare http://localhost${late}`)).rejects.toThrow(/exited with 1: .*second/s)
  await first.stop('SIGKILL')

  // Each server starts alone, so it has only what it has stored.
  await second.start()
  expect([await second.visit(kept), await second.visit(early)]).toMatchObject([served('report'), refused])
  await second.stop('SIGKILL')
  await first.start()
  expect(await Promise.all(links.map(first.visit))).toMatchObject([served('report'), refused, refused])

  await second.start()
  await expectOnBoth(late, refused)
  await expectOnBoth(kept, served('report'))
})
