/**
 * Runs the Go and pinswarm ctl with the same arguments against both a Go and a pinswarm peer, and compares output and
 * exit codes.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createHttpServer } from '../../../node/http/server.ts'
import { createApi } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../src/api/auth/token-gate.ts'
import { newToken } from '../../../src/api/auth/tokens.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { goProgram, has, needs } from '../../prerequisites.ts'
import { createPeerProcess, run } from '../../processes.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { createGoPeer, createKubo, goCtl, newSecret } from '../programs.ts'

const cid = 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o'
const none = 'QmZ5YaNnRnYEmU7pxHJ4Z8FJ7fZkr5VN3uZXbnVqJwBkqV'
const peer = '12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay'

/** Commands whose output must match exactly. Help text and messages from the Go flag library are not compared. */
const lines = [
  'id',
  'version',
  'peers ls',
  'add hello.txt',
  'add -q hello.txt',
  'add -Q -r d',
  'add -r -w d',
  'add -r -H d',
  'add --no-stream -r d',
  'add --local hello.txt',
  'add --cid-version 1 hello.txt',
  'add --chunker size-4 hello.txt',
  'add --chunker bad hello.txt',
  'add --layout trickle hello.txt',
  'add --format car hello.txt d/a.txt',
  'add nofile',
  'add d',
  'add',
  'add --nocopy hello.txt',
  'add hello.txt d/a.txt',
  'add --wait hello.txt',
  `pin add --ns --name n1 --metadata a=b ${cid}`,
  `pin add --ns --rmin 1 --rmax 2 ${cid}`,
  `pin add --rmin 3 --rmax 2 ${cid}`,
  `pin add --allocs nope ${cid}`,
  `pin add --expire-in bad ${cid}`,
  `pin add --expire-in 10 ${cid}`,
  `pin add --metadata novalue ${cid}`,
  `pin add --mode direct --ns ${cid}`,
  `pin add --ns ${cid}`,
  'pin add',
  'pin add x',
  `pin ls ${cid}`,
  'pin ls x',
  `pin ls ${none}`,
  'pin ls --filter shard-pin',
  `status ${cid}`,
  `status --local ${cid}`,
  'status --filter pin_error',
  'status --filter bogus',
  'status x',
  `status ${none}`,
  `recover ${cid}`,
  `recover --local ${cid}`,
  'recover x',
  'pin update x y',
  `pin update ${none} ${cid}`,
  `pin update --ns --name upd ${cid} ${cid}`,
  `pin rm ${none}`,
  'pin rm x',
  'peers rm x',
  `peers rm ${peer}`,
  'health graph',
  'health metrics freespace',
  'health metrics nope',
  'health alerts',
  'health nope',
  'nope',
  '--enc bad id'
]

const masked = (shown: string): string =>
  shown
    .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME').replaceAll(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g, 'TIME').replaceAll(
      /\d+ seconds? from now|now/g,
      'SOON'
    )
    .replaceAll(/"(weight|expire|received_at|value)": .*/g, '"$1": N').replaceAll(
      /freespace: .*? \|/g,
      'freespace: N |'
    )
/** Removes Go log lines from stderr. */
const noLogs = (raw: string): string => raw.split('\n').filter((line) => !/^\d{4}-\d\d-\d\dT/.test(line)).join('\n')

const present = has('go', 'kubo')

describe.skipIf(!present)(
  `the Go and pinswarm ctl${needs('go', 'kubo')}`,
  () => {
    const servers: Record<'ours' | 'go', string> = { ours: '', go: '' }
    const cleanups: Array<() => Promise<void>> = []
    let cwd = ''

    beforeAll(async () => {
      cwd = await mkdtemp(join(tmpdir(), 'pinswarm-ctl-both-'))
      await mkdir(join(cwd, 'd/sub'), { recursive: true })
      for (
        const [name, content] of [
          ['hello.txt', 'hello world\n'],
          ['d/a.txt', 'aaa'],
          ['d/sub/b.txt', 'bbb'],
          ['d/.hidden', 'h']
        ] as const
      ) await writeFile(join(cwd, name), content)
      const kubo = await createKubo()
      cleanups.push(async () => {
        await kubo.stop()
        await kubo.remove()
        await rm(cwd, { recursive: true, force: true })
      })
      await kubo.start()
      const secret = newSecret()
      const go = await createGoPeer({ name: 'go', secret, kuboApiPort: kubo.apiPort })
      cleanups.push(async () => {
        await go.stop()
        await go.remove()
      })
      await go.start()
      const pinswarm = await createPeerProcess({ name: 'ours', secret, ipfs: kubo.apiPort })
      cleanups.push(async () => {
        await pinswarm.stop()
        await pinswarm.remove()
      })
      await pinswarm.start(['--bootstrap', go.addresses.tcp])
      Object.assign(servers, { ours: pinswarm.host, go: go.host })
    }, 120_000)
    afterAll(async () => {
      for (const each of cleanups.toReversed()) await each()
    }, 120_000)

    const goRun = async (args: readonly string[]): Promise<readonly [number | null, string, string]> => {
      const child = spawn(goProgram('ipfs-cluster-ctl') ?? '', args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] })
      const [stdout, stderr, [code]] = await Promise.all([
        text(child.stdout),
        text(child.stderr),
        once(child, 'close') as Promise<[number | null]>
      ])
      return [code, masked(stdout), noLogs(stderr)]
    }
    const pinswarmRun = async (args: readonly string[]): Promise<readonly [number | null, string, string]> => {
      const { code, stdout, stderr } = await run('ipfs-cluster-ctl', args, { cwd })
      // Go prints an API error only on stdout, and pinswarm repeats it on stderr.
      const own = noLogs(stderr).replace(/^An error occurred:\n(?: .*\n)+/m, '')
      // Both peers use one kubo, so pinswarm rightly warns that their copies count as one.
      return [code, masked(stdout.toString()), own.replace(/^warning: the content .* separate storage .*\n/m, '')]
    }

    test.each(['ours', 'go'] as const)('print the same output against the "%s" peer', async (server) => {
      const differ: string[] = []
      for (const line of lines) {
        for (const encoding of [[], ['--enc', 'json']]) {
          const args = ['--host', servers[server], ...encoding, ...line.split(' ')]
          // Sort the output of `peers ls`, because peers are listed in the order in which they respond.
          const both = async (): Promise<readonly string[]> =>
            [await goRun(args), await pinswarmRun(args)].map(([code, stdout, stderr]) =>
              JSON.stringify([code, line === 'peers ls' ? stdout.split('\n').toSorted() : stdout, stderr])
            )
          let [goOutput, pinswarmOutput] = await both()
          // Retries once, because the peer's state may have changed between the two runs.
          if (goOutput !== pinswarmOutput) [goOutput, pinswarmOutput] = await both()
          if (goOutput !== pinswarmOutput) {
            differ.push(`${[...encoding, line].join(' ')}\n  Go: ${goOutput}\n  pinswarm: ${pinswarmOutput}`)
          }
        }
      }
      expect(differ.join('\n')).toBe('')
    }, 600_000)
  }
)

test.runIf(has('go'))(
  `the Go ctl authenticates with a scoped token passed as the user name or as the password${needs('go')}`,
  async () => {
    const { token, record } = await newToken({ owner: 'ana', scopes: ['read', 'pin'] }, Date.now())
    const login = loginWith({ root: 'password' })
    const log: string[] = []
    const server = createHttpServer(
      {
        api: createApi(new MemoryCluster(), {
          login,
          tokens: tokenGate({ find: async (id) => id === record.id ? record : undefined })
        }),
        logger: silentLogger
      },
      {
        listen: ['/ip4/127.0.0.1/tcp/0'],
        accessLog: (line) => {
          log.push(line)
        },
        stopTimeout: 100
      }
    )
    await server.start()
    onTestFinished(() => server.stop())
    const ctl = async (credentials: string, ...args: string[]): Promise<string> =>
      await goCtl(server.addresses()[0] ?? '', '--force-http', '--basic-auth', credentials, ...args)
    expect(await ctl(token, 'pin', 'add', '--no-status', cid)).toContain(cid)
    expect(await ctl(`anybody:${token}`, 'pin', 'ls')).toContain(cid)
    await expect(ctl(token, 'pin', 'rm', cid)).rejects.toThrow('this token lacks the scope unpin')
    await expect(ctl(`${token}x`, 'id')).rejects.toThrow('unauthorized: access denied')
    expect(log.join('\n')).toContain(` pwt_${record.id} [`)
    expect(log.join('\n')).not.toContain(token.slice(21, 40))
  }
)
