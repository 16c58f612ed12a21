/** Drains and removes a running holder in clusters of real daemons. */
import { expect, it, onTestFinished } from 'vitest'
import { ClusterClient } from '../../../../src/api/client.ts'
import { collect } from '../../../contract/values.ts'
import { newSecret } from '../../../interop/programs.ts'
import { createPeerProcess, fastFailureDetection, type PeerProcess } from '../../../processes.ts'
import { eventually, startReady } from '../../../runs/raft/processes.ts'
import { runCtlAt } from '../../commands/ctl/peer.ts'

interface Server extends PeerProcess {
  readonly client: ClusterClient
}

async function createServer (consensus: 'crdt' | 'raft', secret: string, name: string): Promise<Server> {
  const env = {
    ...fastFailureDetection,
    CLUSTER_REPLICATION_REPAIR: 'true',
    CLUSTER_REPLICATION_GRACEPERIOD: '12s'
  }
  const peer = await createPeerProcess({ name, secret, consensus, ipfs: 'helia', env })
  onTestFinished(async () => {
    await peer.stop('SIGKILL')
    await peer.remove()
  })
  return { ...peer, client: new ClusterClient({ url: peer.base }) }
}

it.each(['crdt', 'raft'] as const)(
  'with %s, a running holder is removed only after a drain, in which no pin falls below its minimum',
  { timeout: 300_000 },
  async (consensus) => {
    const secret = newSecret()
    const servers = await Promise.all(['a', 'b', 'c'].map(async (name) => await createServer(consensus, secret, name)))
    const [first, second, leaver] = servers as [Server, Server, Server]
    await startReady(first)
    const address = (await first.client.id()).addresses.map(String).find((each) => !each.includes('/ws')) ?? ''
    for (const server of [second, leaver]) await startReady(server, ['--bootstrap', address])
    await eventually(async () => (await first.client.metrics('freespace')).length === 3)
    const { id } = await leaver.client.id()

    const pins = await Promise.all(Array.from({ length: 12 }, async (_, at) => {
      const [text, min] = [`content ${at}`, 1 + at % 2]
      const options = { replicationFactorMin: min, replicationFactorMax: min, userAllocations: [id] }
      const [added] = await collect(first.client.add([{ kind: 'file', path: 'a', content: new Blob([text]) }], options))
      return { cid: added?.cid?.toString() ?? '', text, min }
    }))
    const replicas = new Set<string>()
    /**
     * Checks the number of replicas of each pin. The leaver is asked first, so that a replica that moves is not missed.
     * A holder queues a pin again when its allocations change, and keeps the content meanwhile.
     */
    const areReplicated = async (asked: readonly Server[]): Promise<boolean> => {
      for (const { client, base } of asked) {
        for await (const { cid, peerMap } of client.statusAll({ local: true })) {
          const [info] = peerMap.values()
          if (info?.status === 'pinned') replicas.add(base + cid.toString())
          else if (info?.status !== 'pin_queued' && info?.status !== 'pinning') replicas.delete(base + cid.toString())
        }
      }
      return pins.every(({ cid, min }) => asked.filter(({ base }) => replicas.has(base + cid)).length >= min)
    }
    await eventually(async () => await areReplicated(servers))

    const ctl = async (...args: string[]): ReturnType<typeof runCtlAt> =>
      await runCtlAt(second.host, ['peers', ...args, id.toString()])
    await eventually(async () => (await collect(second.client.pins())).length === pins.length)
    const refusal = await ctl('rm')
    expect(refusal.code).toBe(2)
    expect(refusal.error + refusal.out).toContain(`peers drain --wait ${id.toString()}`)

    const drain = { isRunning: true }
    const drained = ctl('drain', '--wait').finally(() => drain.isRunning = false)
    do expect(await areReplicated([leaver, first, second])).toBe(true)
    while (drain.isRunning)
    expect(await drained).toMatchObject({ code: 0, out: expect.stringContaining('is drained') as string })

    await eventually(async () => (await ctl('rm')).code === 0)
    await leaver.stop('SIGKILL')
    await eventually(async () => await areReplicated([first, second]))
    for (const { cid, text } of pins) expect(await (await fetch(`${first.base}/ipfs/${cid}`)).text()).toBe(text)
  }
)
