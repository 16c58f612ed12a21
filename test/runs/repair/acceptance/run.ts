/** Checks that clusters of real daemons repair themselves. */
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { errorText } from '../../../../src/base/component.ts'
import { Cluster, type Kind } from './cluster.ts'
import { randomContent } from './content.ts'
import { factor, Observer, pinsetOf } from './observer.ts'
import { addContent, discovered, phases, type Run, verify } from './phases.ts'

const usage = `node test/runs/repair/acceptance/run.ts [options]

Runs real daemons with pins at factor 3, while peers die, reboot, lose blocks, join and are drained. Counts the
replicas by hashing the block files. Needs kubo on PATH and, for Go peers, GO_CLUSTER_BIN.

  --only crdt|raft  run one cluster instead of both
  --pins N          the number of pins (default 2000)
  --peers N         the number of CRDT peers (default 12)
  --go N            how many of them are Go peers (default 3)
  --followers N     how many of them are followers (default 3)
  --voters N        the number of Raft voters (default 5)
  --go-voters N     how many of them are Go peers (default 0)
  --grace SECONDS   the grace period; raise it on a busy machine (default 30)
  --phases A,B      run only these: ${phases.map(({ name }) => name).join(', ')}`

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    pins: { type: 'string', default: '2000' },
    peers: { type: 'string', default: '12' },
    go: { type: 'string', default: '3' },
    followers: { type: 'string', default: '3' },
    voters: { type: 'string', default: '5' },
    'go-voters': { type: 'string', default: '0' },
    grace: { type: 'string', default: '30' },
    phases: { type: 'string' },
    help: { type: 'boolean', default: false }
  }
})

const print = (line: string): void => void process.stdout.write(`${line}\n`)
const secondsSince = (begin: number): string => `${Math.round((performance.now() - begin) / 1000)} s`

function count (flag: 'pins' | 'peers' | 'go' | 'followers' | 'voters' | 'go-voters' | 'grace', min: number): number {
  const value = Number(values[flag])
  if (!Number.isSafeInteger(value) || value < min) throw new Error(`--${flag} must be an integer of at least ${min}`)
  return value
}

function kindsOf (peers: number, go: number, followers: number): readonly Kind[] {
  const servers = peers - go - followers
  if (servers < 4) throw new Error('at least 4 peers must be neither Go peers nor followers')
  const times = (length: number, kind: Kind): Kind[] => Array.from({ length }, () => kind)
  return [...times(servers - 1, 'embedded'), 'kubo', ...times(go, 'go'), ...times(followers, 'follower')]
}

async function timed (name: string, work: () => Promise<string>): Promise<void> {
  const begin = performance.now()
  const summary = await work().catch((cause: unknown) => {
    throw new Error(`${name} failed after ${secondsSince(begin)}: ${errorText(cause)}`, { cause })
  })
  print(`  ${name.padEnd(17)}${secondsSince(begin).padStart(6)}  ${summary}`)
}

async function runPhases (run: Run, kinds: readonly Kind[], selected: readonly string[]): Promise<void> {
  const { cluster, observer, contents } = run
  const checkLow = async (destroys: number): Promise<string> => {
    const { replicas, cid } = await observer.monitor.takeLow()
    if (replicas < factor - destroys) throw new Error(`${cid} had only ${replicas} replicas`)
    return `fewest replicas: ${replicas}`
  }
  await timed('start', async () => {
    await cluster.found(kinds)
    await discovered(run)
    return cluster.peers.map(({ name }) => name).join(', ')
  })
  await timed('add', async () => {
    await addContent(run)
    await observer.settle()
    return `${contents.length} pins`
  })
  const added = await pinsetOf(cluster.entry)
  observer.start()
  for (const phase of phases.filter(({ name }) => selected.includes(name))) {
    await timed(phase.name, async () => {
      const fault = await phase.run(run)
      await observer.settle()
      return `${await checkLow(phase.destroys)}; ${fault}`
    })
  }
  await timed('verify', async () => {
    const summary = await verify(run, added)
    return `${await checkLow(0)}; ${summary}`
  })
}

async function runCluster (consensus: 'crdt' | 'raft', kinds: readonly Kind[], selected: readonly string[]) {
  const begin = performance.now()
  const contents = await Promise.all(Array.from({ length: count('pins', 1) }, randomContent))
  const logs = join('test-results', `replication-${consensus}`)
  const cluster = new Cluster({ consensus, grace: count('grace', 6), logs })
  const observer = new Observer(cluster, contents, print)
  let closing: Promise<void> | undefined
  const close = async (): Promise<void> => await (closing ??= observer.stop().then(async () => await cluster.close()))
  const interrupt = (): void => void close().finally(() => process.exit(1))
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  print(`${consensus}: ${kinds.length} peers, logs in ${logs}`)
  try {
    await runPhases({ cluster, observer, contents }, kinds, selected)
  } finally {
    await close()
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt)
  }
  const { collections: { completed, failed }, monitor: { sweeps } } = observer
  print(
    `${consensus} passed in ${
      secondsSince(begin)
    }: ${sweeps} checks of all stores, ${completed} garbage collections and ${failed} that failed`
  )
}

async function main (): Promise<void> {
  const known = phases.map(({ name }) => name)
  const selected = values.phases?.split(',') ?? known
  const unknown = selected.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new Error(`there is no phase "${unknown}"; see --help`)
  if (![undefined, 'crdt', 'raft'].includes(values.only)) throw new Error('--only must be crdt or raft')
  const crdt = kindsOf(count('peers', 6), count('go', 0), count('followers', 0))
  const raft = kindsOf(count('voters', 5), count('go-voters', 0), 0)
  if (values.only !== 'raft') await runCluster('crdt', crdt, selected)
  if (values.only !== 'crdt') await runCluster('raft', raft, selected)
}

if (values.help) print(usage)
else {
  await main().catch((error: unknown) => {
    print(errorText(error))
    process.exitCode = 1
  })
}
