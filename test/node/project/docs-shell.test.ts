/**
 * Runs the shell blocks of the README and docs/ in order, in a temporary home folder and a network namespace.
 *
 * To skip a block, put a comment with the reason before it: `<!-- not run: needs Docker -->`. If the reason names a
 * test file, that file must exist.
 */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { chmod, cp, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { programFolder } from '../../built.ts'
import { hasNamespaces, inNamespace } from '../../namespace.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const root = join(import.meta.dirname, '../../..')

/**
 * Shell wrappers for the programs that the docs call. The wrappers perform the steps that a reader would do by hand:
 * they start a peer before a request, stop it when required, and set API credentials before creating tokens. They wait
 * for a started peer to call `systemd-notify`, and save each command's output to `~/<command>.txt`.
 */
const programs: Readonly<Record<string, string>> = {
  'ipfs-cluster-service': `case $1 in
daemon) exec run-peer ipfs-cluster-service "$@" ;;
invite) [ -e ~/peers ] || ipfs-cluster-service daemon ;;
init) stop-peer KILL; rm -rf ~/.ipfs-cluster ;;
# Add a file first, so that the pinset is not empty.
state) [ -e ~/peers ] && ipfs-cluster-ctl add --name README.md ~/README.md && stop-peer ;;
token) export CLUSTER_RESTAPI_BASICAUTHCREDENTIALS=USER:PASSWORD ;;
esac
"$NODE" "$PROGRAMS/ipfs-cluster-service.js" "$@" | tee ~/"$1.txt"`,
  'ipfs-cluster-ctl': `[ -e ~/peers ] || ipfs-cluster-service daemon
"$NODE" "$PROGRAMS/ipfs-cluster-ctl.js" "$@" | tee ~/"$1.txt"`,
  pinswarm: `case $1 in
'' | -c | join) exec run-peer pinswarm "$@" ;;
service) shift; exec ipfs-cluster-service "$@" ;;
secret | config) ;;
# Several blocks join with the same invitation.
invite) [ -e ~/peers ] || pinswarm; [ $# = 1 ] && set -- invite --uses 9 ;;
state) [ -e ~/peers ] && ipfs-cluster-ctl add --name README.md ~/README.md && stop-peer ;;
token) export CLUSTER_RESTAPI_BASICAUTHCREDENTIALS=USER:PASSWORD ;;
*) [ -e ~/peers ] || pinswarm ;;
esac
# A server that has just joined is still fetching its copies. Wait for them, because the report would exit with 1.
if [ "$*" = 'health replication' ]; then
  until [ -z "$(ipfs-cluster-ctl health replication --list under_replicated)" ]; do sleep 0.2; done
fi
"$NODE" "$PROGRAMS/pinswarm.js" "$@" | tee ~/"$1.txt"`,
  // `npm ci` is a no-op here, because the dependencies are already installed. The dashboard tests cover the build.
  npm: `case "$1 $2 $3" in
ci\\ *) ;;
start*) shift; [ "$1" = -- ] && shift; exec run-peer pinswarm "$@" ;;
'run -s ctl' | 'run -s service') program=ipfs-cluster-$3; shift 4; exec "$program" "$@" ;;
*) echo "npm $*: say in a comment before the block why it is not run" >&2; exit 1 ;;
esac`,
  'run-peer': `program=$1; shift
rm -f ~/ready
NOTIFY_SOCKET=$HOME "$NODE" "$PROGRAMS/$program.js" "$@" > ~/peer.log 2>&1 &
echo $! >> ~/peers
until [ -e ~/ready ]; do kill -0 $! 2> /dev/null || { cat ~/peer.log >&2; exit 1; }; sleep 0.1; done`,
  'systemd-notify': 'touch ~/ready',
  'stop-peer': `[ -e ~/peers ] || exit 0
kill "-\${1:-TERM}" $(cat ~/peers)
while kill -0 $(cat ~/peers) 2> /dev/null; do sleep 0.1; done
rm ~/peers`
}

/** Values for the placeholders that a reader would fill in. */
const placeholders: ReadonlyArray<readonly [RegExp, string]> = [
  [/\bCID\b/g, '$(cut -d " " -f 2 ~/add.txt)'],
  [/^(?:ipfs-cluster-service|pinswarm) join eyJ2Ijo[xz]…/gm, 'IPFS_CLUSTER_PATH=$(mktemp -d -p ~) $&'],
  [/eyJ2Ijo[xz]…/g, '$(grep -om 1 "eyJ[^ ]*" ~/invite.txt)'],
  // Add --force in place of the confirmation that a reader would type.
  [/\bstate (?:import|cleanup)\b(?! -)/g, '$& --force'],
  [/5f0c…/g, '$(grep -Eom 1 "^[0-9a-f]{8,}" ~/token.txt)']
]

/** Blocks that are run by other tests, or that start the test suite itself. */
const excluded: ReadonlyArray<readonly [page: RegExp, begin: RegExp]> = [
  // These blocks are run by test/interop/go-programs/from-go.test.ts.
  [/from-go/, /^/],
  [
    /README|development/,
    /^(?:(?:npm ci \S+\n)?npm (?:test|run (?:check|test|bench|fuzz))|GO_CLUSTER_BIN|TEST_REQUIRES)/
  ]
]

interface Block {
  readonly at: string
  readonly commands: string
  readonly reason: string | undefined
}

const blocksOf = (name: string, page: string): readonly Block[] =>
  [...page.matchAll(/(?:^ *<!-- not run: ([^\n]+) -->\n)?^ *```(?:sh|bash|shell|console)\n([\s\S]*?)^ *```$/gm)].map((
    { index, 1: reason, 2: commands = '' }
  ) => ({
    at: `${name}:${page.slice(0, index).split('\n').length}`,
    commands: commands.replaceAll(/^ +/gm, ''),
    reason
  }))

const names = [
  'README.md',
  ...(await readdir(join(root, 'docs'), { recursive: true })).filter((name) => name.endsWith('.md')).map((name) =>
    `docs/${name}`
  ).sort()
]
const pages = await Promise.all(names.map(async (name) => blocksOf(name, await readFile(join(root, name), 'utf8'))))
// Pages that create a special cluster, such as one with Raft, run last. The others expect the default one.
const createsCluster = (page: readonly Block[]): boolean =>
  page.some(({ commands, reason }) => reason === undefined && commands.includes('service init'))
const blocks = [...pages.filter((page) => !createsCluster(page)), ...pages.filter(createsCluster)].flat()

test('every test file that is named in a "not run" comment in the docs exists', () => {
  const named = blocks.flatMap(({ reason }) => /\btest\/\S+\.test\.ts/.exec(reason ?? '') ?? [])
  expect(named.length).toBeGreaterThan(0)
  expect(named.filter((path) => !existsSync(join(root, path)))).toEqual([])
})

const canRun = hasNamespaces && ['bash', 'curl'].every((program) => spawnSync(program, ['--version']).status === 0)
test.skipIf(!canRun)(
  'every shell block of the documentation runs [skipped where absent: unshare, ip, bash, curl]',
  async () => {
    const script = blocks
      .filter(({ at, commands, reason }) =>
        reason === undefined && !excluded.some(([page, begin]) => page.test(at) && begin.test(commands))
      )
      // Put each command on its own line, because `bash -e` would ignore a failure on the left side of &&.
      .map(({ at, commands }) =>
        `at=${at}\n${
          placeholders.reduce((before, [from, to]) => before.replaceAll(from, to), commands).replaceAll(' && ', '\n')
        }`
      )
    const home = await temporaryFolder()
    await mkdir(join(home, 'bin'))
    for (const [program, lines] of Object.entries(programs)) {
      await writeFile(join(home, 'bin', program), `#!/usr/bin/env bash\nset -o pipefail\n${lines}\n`)
      await chmod(join(home, 'bin', program), 0o755)
    }
    for (const name of ['README.md', 'docs']) await cp(join(root, name), join(home, name), { recursive: true })
    const [program, ...args] = inNamespace([
      'bash',
      '-eE',
      '-o',
      'pipefail',
      '-c',
      `trap 'echo "$at: $BASH_COMMAND" >&2' ERR\ntrap 'stop-peer KILL' EXIT\ncd\n${script.join('\n')}`
    ])
    const { IPFS_CLUSTER_PATH: _, ...environment } = process.env
    const child = spawn(program, args, {
      detached: true,
      stdio: ['pipe', 'pipe', 'pipe'],
      env: {
        ...environment,
        HOME: home,
        PATH: [join(home, 'bin'), process.env['PATH'] ?? ''].join(delimiter),
        NODE: process.execPath,
        PROGRAMS: programFolder,
        NODE_COMPILE_CACHE: join(home, 'compiled')
      }
    })
    // If the test times out, also kill the peers that the script started.
    onTestFinished(() => {
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGKILL')
    })
    // Input for the commands that prompt for a cluster secret.
    child.stdin.on('error', () => {}).end(`${'5e'.repeat(32)}\n`)
    const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
    expect(code, `${stdout.slice(-2000)}\n${stderr.slice(-4000)}`).toBe(0)
  },
  600_000
)
