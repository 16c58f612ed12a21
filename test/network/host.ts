/** A test host: a set of Linux network, mount and UTS namespaces, kept alive by a placeholder process. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readlink } from 'node:fs/promises'

export class Host {
  readonly name: string
  /** The network interfaces that the test harness has created on this host. */
  readonly interfaces = new Set(['lo'])
  readonly #holder: ChildProcessWithoutNullStreams
  readonly #children = new Set<ChildProcessWithoutNullStreams>()

  private constructor (name: string, holder: ChildProcessWithoutNullStreams) {
    this.name = name
    this.#holder = holder
  }

  /** Creates a host that has only a loopback interface and resolves host names only from `hostsFile`. */
  static async create (name: string, hostsFile: string): Promise<Host> {
    // The script ends in `cat`, which keeps the namespaces alive until the test process exits.
    const script = `echo ${name} > /proc/sys/kernel/hostname && mount --bind ${hostsFile} /etc/hosts
      mount --bind /dev/null /etc/resolv.conf && ip link set lo up && echo ready && exec cat`
    const holder = spawn('unshare', ['--net', '--mount', '--uts', 'sh', '-ec', script])
    const [ready] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]) as [unknown]
    if (!Buffer.isBuffer(ready)) throw new Error(`cannot create the host ${name}: ${String(holder.stderr.read())}`)
    return new Host(name, holder)
  }

  get pid (): number {
    return this.#holder.pid ?? 0
  }

  /** The command prefix that runs a program on this host, and kills it if its parent dies. */
  get prefix (): readonly [string, ...string[]] {
    return ['setpriv', '--pdeathsig=KILL', 'nsenter', `--target=${this.pid}`, '--net', '--mount', '--uts']
  }

  spawn (command: readonly string[], env: NodeJS.ProcessEnv = {}): ChildProcessWithoutNullStreams {
    const [program, ...args] = this.prefix
    // Do not inherit the environment, so that settings of the developer's shell, such as proxies, do not affect the
    // programs under test.
    const child = spawn(program, [...args, ...command], { env: { PATH: process.env['PATH'], ...env } })
    this.#children.add(child)
    child.once('exit', () => this.#children.delete(child))
    return child
  }

  /** Runs a command and returns its standard output. Throws unless it exits with 0. */
  async run (command: readonly string[], env?: NodeJS.ProcessEnv): Promise<string> {
    const child = this.spawn(command, env)
    child.stdin.end()
    const [stdout, stderr, [code]] = await Promise.all([
      child.stdout.setEncoding('utf8').toArray(),
      child.stderr.setEncoding('utf8').toArray(),
      once(child, 'exit') as Promise<[number | null]>
    ])
    if (code === 0) return stdout.join('')
    throw new Error(`${this.name}: ${command.join(' ')} exited with ${code}: ${[...stdout, ...stderr].join('')}`)
  }

  async shell (script: string): Promise<string> {
    return await this.run(['sh', '-ec', script])
  }

  /** Throws unless this host has its own network namespace, with only the interfaces that the harness created. */
  async assertIsolated (): Promise<void> {
    const [own, outer] = await Promise.all([this.pid, 'self'].map(async (pid) => await readlink(`/proc/${pid}/ns/net`)))
    if (own === outer) throw new Error(`${this.name} shares the network of this machine`)
    const links = JSON.parse(await this.shell('ip -json link show up')) as ReadonlyArray<{ readonly ifname?: string }>
    const unknown = links.flatMap(({ ifname }) => ifname === undefined || this.interfaces.has(ifname) ? [] : [ifname])
    if (unknown.length > 0) throw new Error(`${this.name} has interfaces that may lead outside: ${unknown.join(', ')}`)
  }

  async remove (): Promise<void> {
    await Promise.all([...this.#children, this.#holder].map(async (child) => {
      if (child.kill('SIGKILL')) await once(child, 'exit')
    }))
  }
}
