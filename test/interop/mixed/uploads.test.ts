/** Tests the choice of Go peers as the holders of uploads. */
import { expect, onTestFinished, test } from 'vitest'
import { ClusterClient } from '../../../src/api/client.ts'
import { collect } from '../../contract/values.ts'
import { sleep } from '../../contract/waiting.ts'
import { has, needs } from '../../prerequisites.ts'
import { startMixed, wait } from '../members.ts'

test.runIf(has('go'))(
  `uploads wait for a new Go peer, and avoid one that stopped after its last ping${needs('go')}`,
  async () => {
    // The last peer is alone in its group, so it is chosen for every file with two copies.
    // Its metrics outlast its ping.
    const leaving = { CLUSTER_TAGS_TAGS: 'group:other', CLUSTER_DISK_METRICTTL: '20s', CLUSTER_TAGS_METRICTTL: '20s' }
    const cluster = await startMixed([
      { name: 'ours', side: 'ours', ipfs: 'helia' },
      { name: 'stays', side: 'go', ipfs: 'stand-in' },
      { name: 'leaves', side: 'go', ipfs: 'stand-in', env: () => ({ ...leaving, CLUSTER_MONITORPINGINTERVAL: '4s' }) }
    ])
    onTestFinished(cluster.close)
    const [ours, stays, leaves] = [cluster.member('ours'), cluster.member('stays'), cluster.member('leaves')]
    const client = new ClusterClient({ url: ours.base })
    const add = async (text: string, copies: number): Promise<unknown> => {
      const options = { replicationFactorMin: copies, replicationFactorMax: copies }
      const [added] = await collect(client.add([{ kind: 'file', path: 'file', content: new Blob([text]) }], options))
      return added?.allocations.map(String).toSorted()
    }
    expect(await add('three copies', 3)).toEqual([ours.id, stays.id, leaves.id].toSorted())

    const lastPing = async (): Promise<unknown> =>
      (await new ClusterClient({ url: stays.base }).metrics('ping')).find(({ peer }) => String(peer) === leaves.id)
        ?.expire
    // The frozen uploader receives the last ping only together with the end of the connection.
    process.kill(ours.pid(), 'SIGSTOP')
    try {
      await expect.poll(lastPing, wait).not.toBe(await lastPing())
      await leaves.stop('SIGKILL')
    } finally {
      process.kill(ours.pid(), 'SIGCONT')
    }
    // An upload fails if its holder's connection breaks, so let the uploader notice the closed connection first.
    await collect(client.peers())
    // The uploads continue for as long as the last ping is valid.
    for (let number = 0; number === 0 || (await client.metrics('ping')).length === 3; number++) {
      expect(await add(`file ${number}`, 2)).toEqual([ours.id, stays.id].toSorted())
      await sleep(250)
    }
  }
)
