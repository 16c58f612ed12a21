/**
 * End-to-end tests of storage rewards. They run the real CLI programs, both as the paying peer and as the owner of a
 * storage peer.
 */
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { Terms } from '../../../../src/features/rewards/policy.ts'
import { freePort } from '../../../ports.ts'
import { createPeerProcess, type PeerProcess, run } from '../../../processes.ts'
import { eventually } from '../../../runs/raft/processes.ts'
import { addFor, deleteBlocks, foundPair, rewardsAt, withBlockFiles } from '../../../src/features/rewards/processes.ts'

async function create (name: string, env: NodeJS.ProcessEnv = {}): Promise<PeerProcess> {
  const peer = await createPeerProcess({ name, secret: '18'.repeat(32), ipfs: 'helia', env })
  onTestFinished(peer.remove)
  onTestFinished(async () => await peer.stop('SIGKILL'))
  return peer
}

async function ctl (peer: PeerProcess, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await peer.ctl('rewards', ...args)
  return stdout.toString() + stderr
}

it(
  'admits a new storage peer, pays it the exact amount, makes it repair lost content, and restores the payer',
  { timeout: 240_000 },
  async () => {
    const metricsPort = await freePort()
    const stats = {
      CLUSTER_METRICS_ENABLESTATS: 'true',
      CLUSTER_METRICS_PROMETHEUSENDPOINT: `/ip4/127.0.0.1/tcp/${metricsPort}`
    }
    const [payer, owner] = [await create('payer'), await create('owner', { ...stats, ...withBlockFiles() })]
    const account = `0x${'ab'.repeat(20)}`
    const id = await foundPair(payer, owner, account)
    expect(await ctl(payer)).toContain(`${id} | owner | eth:${account} | waits to be admitted`)
    const size = await addFor(payer, [])
    expect(await ctl(payer, 'admit', id)).toContain(
      `is admitted with payout address eth:${account}, starting with epoch`
    )

    const { epoch } = await eventually(async () =>
      (await rewardsAt(owner).rewardsPeer({ peer: id })).epochs.find(({ why }) => why === 'paid in full') ?? false
    )
    const csv = `epoch,operator,amount,unit,amount_micro\n${epoch},eth:${account},${
      (size / 1e6).toFixed(6)
    },EUR,${size}\n`
    expect(await eventually(async () => await readFile(join(payer.folder, `rewards/${epoch}/payout.csv`), 'utf8')))
      .toBe(csv)
    expect(await ctl(owner, 'payout', String(epoch))).toBe(csv)
    expect(await ctl(owner)).toMatch(/your 500 MB were full, you would earn up to 500.00 EUR.*paid in full/s)
    expect(await ctl(owner, 'verify', String(epoch))).toContain('match the signed records')
    expect(await ctl(owner, 'report', '99999')).toContain('epoch 99999 is not closed')
    const merkle = join(owner.folder, 'payout.json')
    await writeFile(merkle, await ctl(owner, 'payout', '--format', 'merkle', String(epoch)))
    expect(await ctl(owner, 'verify', merkle)).toContain('match the Merkle root 0x')

    await deleteBlocks(owner, 100)
    await expect.poll(owner.log, { timeout: 60_000 }).toContain('repaired pin')
    expect((await owner.ctl('health', 'alerts')).stdout.toString()).toMatch(
      /failed an audit by \w+ \(byte \d+ of \w+: the peer does not have block/
    )
    expect(await owner.ctl('ipfs', 'verify', '--full')).toMatchObject({ code: 0 })
    const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text()
    expect(metrics).toContain('\nipfscluster_rewards_peers{state="admitted"} 1\n')
    expect(metrics).toMatch(/^ipfscluster_rewards_challenges_failed [1-9]/m)
    expect(metrics).toMatch(/^ipfscluster_rewards_last_epoch_earned\{unit="EUR"\} \d/m)
    await payer.stop('SIGKILL')
    await owner.stop()
    await payer.start()
    expect(await ctl(payer, 'payout', String(epoch))).toBe(csv)
    expect(await ctl(payer)).toContain('the payer signs nothing until')
    expect(await ctl(payer, 'resume')).toBe('The payer continues with its own copy of the ledger.\n')

    // The payer loses its state. The owner's restart has emptied its gossip cache, so only a relay can restore it.
    await payer.stop('SIGKILL')
    const terms = async (): Promise<unknown> => JSON.parse(await readFile(join(payer.folder, 'rewards.json'), 'utf8'))
    const { rateMicroPerTiB } = await terms() as Terms
    for (const name of ['leveldb', 'rewards', 'rewards.json']) await rm(join(payer.folder, name), { recursive: true })
    await owner.start()
    const { addresses } = await (await fetch(`${owner.base}/id`)).json() as { addresses: string[] }
    await payer.start(['--bootstrap', addresses.find((each) => each.startsWith('/ip4/127.0.0.1/tcp/')) ?? ''])
    expect(await eventually(terms)).toMatchObject({ rateMicroPerTiB })
    expect(await ctl(payer, 'payout', String(epoch))).toBe(csv)
    await eventually(async () => (await (await fetch(`${payer.base}/allocations`)).text()).includes('"cid"'))
    // Only a trusted peer may start a garbage collection, so the report shows whether the payer trusts the owner.
    const collected = await (await fetch(`${owner.base}/ipfs/gc`, { method: 'POST' })).json() as {
      peer_map: Record<string, { peername: string, error?: string }>
    }
    expect(Object.values(collected.peer_map).filter(({ error = '' }) => error === '')).toHaveLength(1)
  }
)

it(
  'rejects invalid rewards commands, explains how to fix them, and leaves the configuration unchanged',
  { timeout: 120_000 },
  async () => {
    const { env, folder } = await create('alone')
    const before = await readFile(join(folder, 'service.json'), 'utf8')
    const refusal = async (line: string, more = {}): Promise<string> => {
      const { code, stdout, stderr } = await run('ipfs-cluster-service', line.split(' '), { env: { ...env, ...more } })
      expect(code).toBe(1)
      return stdout.toString() + stderr
    }
    const { id } = JSON.parse(await readFile(join(folder, 'identity.json'), 'utf8')) as { id: string }
    expect(await refusal('rewards init --rate 1 --pool 1 --unit EUR')).toContain('Add --only-this-peer-pins')
    expect(await refusal('rewards init --rate 0,08 --pool 1 --unit EUR --only-this-peer-pins')).toContain(
      'is not a valid amount'
    )
    expect(await refusal('daemon', { CLUSTER_REWARDS_PAYER: id })).toContain('any machine could pin its own content')
    expect(await refusal(`join /ip4/127.0.0.1/tcp/1/p2p/${id} --pay-to a:b`)).toContain('has no payer')
    expect(await refusal(`join /ip4/127.0.0.1/tcp/1/p2p/${id} --max-storage 500`)).toContain('as 500GB')
    expect(await readFile(join(folder, 'service.json'), 'utf8')).toBe(before)

    const init = 'rewards init --rate 1 --pool 1 --unit JPY --only-this-peer-pins --minimum-payout 500'
    await run('ipfs-cluster-service', init.split(' '), { env })
    expect(JSON.parse(await readFile(join(folder, 'rewards.json'), 'utf8'))).toMatchObject({
      rules: 2,
      statements: { minimumMicro: 500_000_000, decimals: 0 }
    })
  }
)
