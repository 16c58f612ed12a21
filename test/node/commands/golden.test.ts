/**
 * Snapshot tests of the programs' output. Each command runs as a process, and `golden/*.txt` records its output and
 * exit code. After an intended change, update the files with `npm test -- commands/golden --update`,
 * and review the diff.
 */
import { CID } from 'multiformats/cid'
import { mkdir, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { candidates } from '../../contract/rest-api-cases.ts'
import { run } from '../../processes.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { serveApi } from '../http/serve-api.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const cid = 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o'

interface Step {
  readonly line: string
  readonly stdin?: string
  readonly env?: NodeJS.ProcessEnv
}

/** Splits a command line into words, respecting double quotes. */
const wordsOf = (line: string): readonly string[] =>
  [...line.matchAll(/"([^"]*)"|(\S+)/g)].map(([, quoted, word]) => quoted ?? word ?? '')

/** Runs the steps in order and returns a terminal-style transcript. */
async function session (
  program: 'ipfs-cluster-ctl' | 'ipfs-cluster-service',
  steps: ReadonlyArray<Step | string>,
  options: {
    readonly before?: readonly string[],
    readonly cwd: string,
    readonly env?: NodeJS.ProcessEnv,
    readonly mask: (text: string) => string
  }
): Promise<string> {
  let text = ''
  for (const step of steps) {
    const { line, stdin, env }: Step = typeof step === 'string' ? { line: step } : step
    const { code, stdout, stderr } = await run(program, [...options.before ?? [], ...wordsOf(line)], {
      cwd: options.cwd,
      env: { ...options.env, ...env },
      stdin: Buffer.from(stdin ?? '')
    })
    const shown = [stdout.toString(), ...stderr === '' ? [] : ['-- stderr\n', stderr]].map((part) =>
      part === '' || part.endsWith('\n') ? part : `${part}⏎\n`
    ).join('')
    text += `$ ${program} ${line}\n${options.mask(shown)}${code === 0 ? '' : `-- exit ${code}\n`}\n`
  }
  return text
}

const times = (text: string): string =>
  text.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME').replaceAll(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g, 'TIME').replaceAll(
    /\d+ (?:second|minute)s? (?:from now|ago)/g,
    'RELATIVE-TIME'
  )

test('ipfs-cluster-ctl output matches the golden file', async () => {
  const cwd = await temporaryFolder()
  await mkdir(join(cwd, 'd/sub'), { recursive: true })
  await writeFile(join(cwd, 'hello.txt'), 'hello world\n')
  await writeFile(join(cwd, 'd/sub/b.txt'), 'bbb')
  const cluster = new MemoryCluster()
  cluster.raised = [cluster.alert()]
  cluster.candidates = candidates
  await cluster.pin(CID.parse(cid), {
    name: 'n',
    replicationFactorMin: 1,
    replicationFactorMax: 2,
    metadata: { k: 'v' },
    expireAt: Date.parse('2099-01-01T00:00:00Z')
  })
  const { host } = await serveApi(createApi(cluster))
  const shown = await session('ipfs-cluster-ctl', [
    'id',
    '--enc json id',
    'peers ls',
    'version',
    'pin ls',
    'pin ls --name-prefix m',
    'pin ls --limit 1',
    'pin ls --help',
    `--enc json pin ls ${cid}`,
    'status',
    `--enc json status ${cid}`,
    `pin add --ns --name two ${cid}`,
    `pin add --replication-min 2 --replication-max 1 ${cid}`,
    `pin add -r 5 ${cid}`,
    `--enc json pin add -r 5 ${cid}`,
    'pin add nonsense',
    'pin add --replication x nonsense',
    'pin add --expire-in soon nonsense',
    `pin update --ns ${cid} ${cid}`,
    `recover ${cid}`,
    `pin rm --ns ${cid}`,
    `pin rm ${cid}`,
    `--enc json pin rm ${cid}`,
    'health graph',
    'health metrics',
    'health metrics freespace',
    'health alerts',
    'health bandwidth',
    'health replication --list nonsense',
    'health retained',
    'health retained --release',
    `health retained --release ${cid}`,
    'health sync',
    'ipfs gc',
    'peers rm nonsense',
    'status --filter nonsense',
    'add hello.txt',
    'add -r d',
    'add -q -r d',
    'add -Q -r d',
    '--enc json add --no-stream hello.txt',
    'add',
    'add d',
    'add nofile',
    'add --format car -w hello.txt',
    'add --nocopy hello.txt',
    '--enc yaml id',
    'nonsense',
    'pin nonsense',
    '--nonsense',
    'commands',
    '--help',
    'pin --help',
    'pin add --help',
    'completion nonsense'
  ], { cwd, before: ['--host', host], mask: (text) => times(text).replaceAll(host.replace(/.*\//, ''), 'PORT') })
  await expect(shown).toMatchFileSnapshot('golden/ctl.txt')
}, 300_000)

test('ipfs-cluster-service output matches the golden file', async () => {
  const cwd = await temporaryFolder()
  const pin = JSON.stringify({
    cid,
    name: 'n',
    allocations: [],
    max_depth: -1,
    replication_factor_min: -1,
    replication_factor_max: -1,
    timestamp: '2026-01-02T03:04:05Z'
  })
  await writeFile(join(cwd, 'pins.json'), `${pin}\n`)
  await writeFile(join(cwd, 'bad.json'), `${pin}\n{"cid":"nonsense"}\n`)
  const env = {
    IPFS_CLUSTER_PATH: join(cwd, 'peer'),
    GOLOG_OUTPUT: 'none',
    GOLOG_LOG_FMT: 'nocolor',
    CLUSTER_SECRET: undefined
  }
  const shown = await session('ipfs-cluster-service', [
    'version',
    '--help',
    'nonsense',
    'state export',
    'daemon',
    'init --consensus paxos',
    'init --datastore mysql',
    { line: 'init --custom-secret', stdin: 'tooshort\n' },
    { line: 'init', env: { CLUSTER_SECRET: '' } },
    'init',
    { line: 'init', stdin: 'n\n' },
    { line: 'init', stdin: 'maybe\n\n' },
    { line: 'init --custom-secret', stdin: `y\n${'ab'.repeat(32)}\n` },
    'init -f --peers nonsense',
    `init -f --peers /ip4/10.0.0.1/tcp/9096/p2p/12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay`,
    'state export',
    { line: 'state import pins.json', stdin: 'n\n' },
    { line: 'state import pins.json', stdin: 'y\n' },
    'state export',
    'state import -f bad.json',
    'state import -f nofile',
    'state export',
    {
      line: 'state import -f --rmin 1 --rmax 2 --allocs 12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay',
      stdin: pin
    },
    'state export',
    'state import -f --rmin x pins.json',
    'state import -f --allocs nobody pins.json',
    'state crdt info',
    'state crdt dot',
    'state crdt mark-dirty',
    'state crdt mark-clean',
    { line: 'state cleanup', stdin: 'n\n' },
    'state cleanup -f',
    'state crdt info',
    'config export --for rust',
    'init -f --ipfs helia',
    'config export',
    '--loglevel loud state export',
    'state import --help',
    'daemon --help',
    'completion nonsense'
  ], {
    cwd,
    env,
    mask: (text) =>
      // The notice about kubo depends on whether one runs on this computer.
      times(text).replaceAll(/^.*publishes every file.*\n/gm, '').replaceAll(cwd, '~').replaceAll(hostname(), 'HOST')
        .replaceAll(
          /(?<![a-z0-9])baf[a-z2-7]{56}\b/g,
          'BLOCK'
        ).replaceAll(/(\[label="\d+ \| )[a-z2-7]{4}/g, '$1LAST')
  })
  await expect(shown).toMatchFileSnapshot('golden/service.txt')
}, 300_000)
