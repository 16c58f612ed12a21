/** A server and a temporary folder, in which the benchmarks for folders run commands and measure their costs. */
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Link } from '../../chaos/processes/link.ts'
import { createPeerProcess, programPath } from '../../processes.ts'
import { nodeFor } from '../../releases.ts'
import { cpuTime, cpuTimeOfChildren, untilIdle } from '../process/proc.ts'

export interface Cost {
  /** The CPU seconds of the program. */
  readonly own: number
  /** The CPU seconds of the server, until it is idle again. */
  readonly server: number
  /** The bytes between the two, in both directions. */
  readonly bytes: number
  /** The peak memory of a pinswarm command, in MB. */
  readonly memory?: number
}

export type Workplace = Awaited<ReturnType<typeof openWorkplace>>

/** `programs` is the folder of a build. The default is the current one. */
export async function openWorkplace (programs?: string) {
  await using stack = new AsyncDisposableStack()
  const { path: home } = stack.use(await mkdtempDisposable(join(tmpdir(), 'pinswarm-folders-')))
  const at = (...path: string[]): string => join(home, ...path)
  const [program, reporter] = [programPath('pinswarm', programs), at('usage.cjs')]
  await writeFile(
    reporter,
    "process.on('exit', () => require('fs').writeFileSync(`${__filename}.kB`, `${process.resourceUsage().maxRSS}`))"
  )
  const peer = await createPeerProcess({
    name: 'one',
    secret: randomBytes(32).toString('hex'),
    ipfs: 'helia',
    program: programPath('ipfs-cluster-service', programs),
    env: { CLUSTER_GATEWAY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0' }
  })
  stack.defer(peer.remove)
  stack.defer(peer.stop)
  await peer.start()
  const link = stack.adopt(await Link.open(() => Number(new URL(peer.base).port)), async (each) => await each.close())

  async function measure (work: () => Promise<unknown>): Promise<Cost> {
    await untilIdle(peer.pid())
    const before = { own: cpuTimeOfChildren(), server: cpuTime(peer.pid()), bytes: link.bytes }
    await work()
    await untilIdle(peer.pid())
    return {
      own: cpuTimeOfChildren() - before.own,
      server: cpuTime(peer.pid()) - before.server,
      bytes: link.bytes - before.bytes
    }
  }

  const run = async (file: string, args: readonly string[], env: NodeJS.ProcessEnv = process.env): Promise<Cost> =>
    await measure(async () => await promisify(execFile)(file, args, { cwd: home, env, maxBuffer: Infinity }))

  /** Runs a command of one person, who has a cache and records of their own. */
  async function pinswarm (person: string, ...args: string[]): Promise<Cost> {
    const env = { HOME: at(`${person}-home`), NODE_OPTIONS: `--require ${reporter}` }
    await mkdir(env.HOME, { recursive: true })
    const cost = await run(nodeFor(program), [program, '--host', `/ip4/127.0.0.1/tcp/${link.port}`, ...args], env)
    return { ...cost, memory: Number(await readFile(`${reporter}.kB`, 'utf8')) / 1000 }
  }

  const resources = stack.move()
  return { at, peer, link, measure, run, pinswarm, [Symbol.asyncDispose]: async () => await resources.disposeAsync() }
}
