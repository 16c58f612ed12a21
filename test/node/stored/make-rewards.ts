/**
 * Archives the folder of a payer that a released version has run, for `rewards.test.ts`. Its subfolder `served` holds
 * one agreed epoch in every file format.
 *
 * Usage: node test/node/stored/make-rewards.ts VERSION PATH/TO/THAT/VERSION/dist/bin/ipfs-cluster-service.js
 */
import { execFileSync } from 'node:child_process'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileFormats } from '../../../src/features/rewards/views.ts'
import { createPeerProcess, type PeerProcess } from '../../processes.ts'
import { eventually } from '../../runs/raft/processes.ts'
import { addFor, rewardsAt } from '../../src/features/rewards/processes.ts'
import { pack } from './archives.ts'

const [version, program] = process.argv.slice(2)
if (version === undefined || program === undefined) throw new Error('expected a version and its service program')
const create = async (name: string): Promise<PeerProcess> =>
  await createPeerProcess({ name, secret: '18'.repeat(32), ipfs: 'helia', program })
const service = ({ env }: PeerProcess, line: string): string =>
  execFileSync(process.execPath, [program, ...line.split(' ')], { env: { ...process.env, ...env }, encoding: 'utf8' })

const [payer, ...owners] = [await create('payer'), await create('first'), await create('second')]
try {
  for (const peer of [payer, ...owners]) service(peer, 'init --force --ipfs helia')
  service(payer, 'rewards init --rate 1000000 --pool 2.5 --unit EUR --only-this-peer-pins')
  const path = join(payer.folder, 'rewards.json')
  const times = { slots: 4, slotSeconds: 2, minAgeSeconds: 0, deadlineMs: 2000, retryAfterMs: [], closeAfterMs: 2500 }
  await writeFile(path, JSON.stringify({ ...JSON.parse(await readFile(path, 'utf8')), ...times, start: Date.now() }))
  await payer.start()
  const [invitation] = /eyJ\S+/.exec(service(payer, 'invite')) ?? []
  for (const [index, owner] of owners.entries()) {
    service(owner, `join ${invitation} --yes --max-storage 500MB --pay-to eth:0x${String(index + 1).repeat(40)}`)
    await owner.start()
    const { self } = await rewardsAt(owner).rewards()
    await eventually(async () => await rewardsAt(payer).rewardsAdmit({ peer: self }))
  }
  await addFor(payer, [])
  const { epoch } = await eventually(async () => {
    const last = await rewardsAt(payer).rewardsEpoch({ epoch: 'last' })
    return last.lines.filter(({ passed }) => passed > 0).length === owners.length && last
  })
  await mkdir(join(payer.folder, 'served'))
  for (const format of fileFormats) {
    await writeFile(join(payer.folder, 'served', format), (await rewardsAt(payer).rewardsFile({ epoch, format })).text)
  }
  await payer.stop()
  const names = ['service.json', 'identity.json', 'rewards.json', 'leveldb', 'served']
  await pack(`rewards-${version}`, payer.folder, names)
} finally {
  for (const peer of [payer, ...owners]) {
    await peer.stop()
    await peer.remove()
  }
}
