/** A test host on which a user runs the installed package. */
import { once } from 'node:events'
import { mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { shellWord } from '../../src/base/encoding/shell-words.ts'
import type { Host } from '../network/host.ts'
import { eventually } from '../network/schedule.ts'

export interface System {
  readonly host: Host
  /** The user's home folder, in which commands run by default. */
  readonly home: string
  /** The folder of the installed package. */
  readonly installed: string
  /** The command that runs `pinswarm`. */
  readonly pinswarm: readonly string[]
  readonly env: NodeJS.ProcessEnv
  /** Ends the background processes of the system. */
  readonly shutDown?: () => Promise<void>
}

export interface Result {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface Server {
  /** Returns the server's stdout and stderr. */
  readonly output: () => Promise<string>
  /** Presses Ctrl-C, and expects a graceful shutdown. */
  readonly stop: () => Promise<void>
  /** Ends the server as a shutdown of Windows does, without a signal that it could handle. */
  readonly kill: () => Promise<void>
}

const quoted = (word: string): string => shellWord(word, 'posix')

/** All programs write to files, because Node.js in Wine cannot write to a Unix pipe. */
export class Computer {
  readonly system: System
  /** The default folder of pinswarm. */
  readonly dataFolder: string
  /** The folder for the output of programs. */
  readonly #outputs: string

  constructor (system: System, outputs: string) {
    this.system = system
    this.dataFolder = join(system.home, '.ipfs-cluster')
    this.#outputs = outputs
  }

  /** Runs any command to completion. */
  async execute (command: readonly string[], cwd = this.system.home): Promise<Result> {
    const folder = await mkdtemp(join(this.#outputs, 'command-'))
    const [out, err] = [join(folder, 'stdout'), join(folder, 'stderr')]
    const line = `${this.#line(command, cwd)} < /dev/null > ${quoted(out)} 2> ${quoted(err)}`
    const [code] = await once(this.system.host.spawn(['sh', '-c', line], this.system.env), 'exit') as [number | null]
    return { code, stdout: await readFile(out, 'utf8'), stderr: await readFile(err, 'utf8') }
  }

  /** Runs `pinswarm` with these arguments to completion. */
  async attempt (args: readonly string[], cwd?: string): Promise<Result> {
    return await this.execute([...this.system.pinswarm, ...args], cwd)
  }

  /** Runs `pinswarm` with these arguments, expects the exit code 0, and returns its stdout. */
  async run (args: readonly string[], cwd?: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(args, cwd)
    expect(code, `pinswarm ${args.join(' ')}: ${stdout}${stderr}`).toBe(0)
    return stdout
  }

  /** Runs `pinswarm` with these arguments until its server is ready. */
  async start (args: readonly string[] = []): Promise<Server> {
    return await this.launch([...this.system.pinswarm, ...args])
  }

  /**
   * Runs any command until its server is ready, and kills it when the test ends. Its stdin is a terminal, which Wine
   * needs for Ctrl-C.
   */
  async launch (command: readonly string[]): Promise<Server> {
    const { host, home, env } = this.system
    const folder = await mkdtemp(join(this.#outputs, 'server-'))
    const [log, pidFile] = [join(folder, 'log'), join(folder, 'pid')]
    await writeFile(log, '')
    const line = `echo $$ > ${quoted(pidFile)}; ${this.#line(command, home)} > ${quoted(log)} 2>&1`
    const terminal = host.spawn(['script', '-qec', line, '/dev/null'], env)
    terminal.stdout.resume()
    const exited = once(terminal, 'exit')
    const output = async (): Promise<string> => await readFile(log, 'utf8')
    const kill = async (): Promise<void> => {
      if (terminal.exitCode === null) process.kill(-Number(await readFile(pidFile, 'utf8')), 'SIGKILL')
      await exited
    }
    onTestFinished(kill)
    await eventually(async () => {
      if (terminal.exitCode === null) expect(await output()).toContain(' is ready.')
    })
    expect(terminal.exitCode, await output()).toBeNull()
    const stop = async (): Promise<void> => {
      terminal.stdin.write('\x03')
      expect(await exited, await output()).toEqual([0, null])
    }
    return { output, stop, kill }
  }

  #line (command: readonly string[], cwd: string): string {
    return `cd ${quoted(cwd)} && exec ${command.map(quoted).join(' ')}`
  }
}
