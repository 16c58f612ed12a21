/** Checks that the pinset of a cluster of real processes is linearizable under faults. */
import { parseArgs } from 'node:util'
import { checkHistory } from './history.ts'
import { RaftProcesses } from './processes.ts'

const usage = `node test/runs/raft/linearize.ts [--operations 30000] [--peers 3] [--seed 1] [--local-reads]

Twelve clients pin, unpin and read on all peers of a Raft cluster while peers are killed, paused and partitioned.
The history of each CID is then checked for linearizability. With --local-reads, reads are not confirmed with the leader, and the check must fail.`

const print = (line: string): boolean => process.stdout.write(`${line}\n`)
const { values } = parseArgs({
  options: {
    operations: { type: 'string', default: '30000' },
    peers: { type: 'string', default: '3' },
    seed: { type: 'string', default: '1' },
    'local-reads': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false }
  }
})
const [operations, peers, seed] = [Number(values.operations), Number(values.peers), Number(values.seed)]
if (values.help || ![operations, peers, seed].every((number) => Number.isSafeInteger(number) && number > 0)) {
  print(usage)
  process.exit(values.help ? 0 : 1)
}

const cluster = new RaftProcesses({
  CLUSTER_RAFT_SNAPSHOTINTERVAL: '1s',
  CLUSTER_RAFT_SNAPSHOTTHRESHOLD: '200',
  CLUSTER_RAFT_TRAILINGLOGS: '20'
})
// Kill all peers on Ctrl-C, because a paused peer would not react to the terminal's SIGINT.
process.once('SIGINT', () => void cluster.close().finally(() => process.exit(130)))
try {
  await cluster.found(Array.from({ length: peers }, () => 'ours'), { canPart: true })
  const verdict = await checkHistory(cluster, {
    operations,
    seed,
    log: print,
    faults: 4,
    isConfirmed: !values['local-reads']
  })
  const { answered, reads, open, faults, wrong } = verdict
  if (wrong.length > 0) print(JSON.stringify(wrong[0]))
  print(`${answered} operations completed (${reads} reads), ${open} writes with unknown outcome, ${faults} faults`)
  print(wrong.length === 0 ? 'linearizable' : `NOT linearizable: the histories of ${wrong.length} CIDs`)
  process.exitCode = wrong.length === 0 ? 0 : 1
} catch (error) {
  print(cluster.logs())
  throw error
} finally {
  await cluster.close()
}
