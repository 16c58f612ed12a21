/** Runs the command of a job as a child process of the server. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { createInterface } from 'node:readline'
import { onAbort } from '../../../src/base/async/signals.ts'
import type { Environment } from '../../../src/config/config.ts'
import { findNode } from '../../autostart/find-node.ts'
import { supervisedVariable } from '../../autostart/supervised.ts'
import { packageFolder } from '../../package-folder.ts'
import { acceptedFlags } from '../../system/v8-flags.ts'
import {
  intervalVariable,
  isJobMessage,
  type JobMessage,
  type Launch,
  type Run,
  runVariable,
  stopGrace
} from './job.ts'

/** The variables that a job may set. Others, such as NODE_OPTIONS, could make it run any code. */
const locations = /^(?:HOME|USERPROFILE|LOCALAPPDATA|XDG_STATE_HOME|XDG_CACHE_HOME)$/
/** The server's variables that a run inherits. */
const inherited = /^(?:PATH|SYSTEMROOT|TMPDIR|TEMP|TMP|TZ|LANG|LC_\w+|NODE_COMPILE_CACHE)$/i

/** Without these flags, `backup` executes itself again in order to set them, which would close the IPC channel. */
const backupFlags = ['--max-semi-space-size=8', '--heap-growing-percent=100']

const matching = (environment: Environment, names: RegExp): Environment =>
  Object.fromEntries(Object.entries(environment).filter(([name]) => names.test(name)))

export const environmentOf = (
  { job, firstArgs }: Pick<Run, 'job' | 'firstArgs'>,
  server: Environment
): Environment => ({
  ...matching(server, inherited),
  ...matching(job.environment, locations),
  // In an Electron app, `process.execPath` would otherwise start the app again.
  ELECTRON_RUN_AS_NODE: '1',
  [supervisedVariable]: '1',
  [runVariable]: firstArgs === undefined ? 'repeat' : 'first',
  [intervalVariable]: String(job.interval)
})

/** Returns the remedy for a path that the system unit hides or protects. */
function sandboxRemedy ({ job }: Run): string {
  const path = job.kind === 'backup' ? job.target : job.args.findLast((each) => isAbsolute(each)) ?? 'PATH'
  return `If the server cannot use ${path}, add ReadWritePaths=-${path} to its systemd unit, and give its user access. `
    + 'A path in /home also needs ProtectHome=read-only'
}

/** The installed `pinswarm` command. */
const installedScript = (): string =>
  join(packageFolder(), import.meta.url.endsWith('.ts') ? 'node/bin/pinswarm.ts' : 'dist/bin/pinswarm.js')

const restartRemedy = 'Restart the server. With autostart, run `pinswarm autostart on`'

/** Returns the server's own Node.js or, if an upgrade has deleted that, its successor. */
async function nodeFor (environment: Environment): Promise<string> {
  const node = existsSync(process.execPath) ? process.execPath : await findNode(environment)
  if (node !== undefined) return node
  throw new Error(
    `${process.execPath} is missing, as after an upgrade of Node.js, and the server's PATH has no other supported version. ${restartRemedy}`
  )
}

export interface ChildOptions {
  /** The server's environment. @default process.env */
  readonly environment?: Environment | undefined
  /** The program. By default, it is the installed `pinswarm`. */
  readonly script?: string | undefined
  /** @default stopGrace */
  readonly grace?: number | undefined
}

/** Returns the function that starts runs for the server in the configuration folder `folder`. */
export const childLauncher = (folder: string, options: ChildOptions = {}): Launch => async (run) => {
  const { environment = process.env, script = installedScript(), grace = stopGrace } = options
  const { job, firstArgs = job.args, signal, onOutput, onMessage } = run
  if (!existsSync(script)) {
    throw new Error(
      `${script} is missing. Jobs need a complete installation of pinswarm, so install it again if an upgrade of Node.js has removed it. ${restartRemedy}`
    )
  }
  const node = await nodeFor(environment)
  const flags = job.kind === 'backup' ? acceptedFlags(backupFlags, process.versions.v8, node) : []
  const child = spawn(node, [...flags, script, '-c', folder, job.kind, ...firstArgs], {
    cwd: folder,
    env: { ...environmentOf(run, environment) },
    stdio: ['pipe', 'pipe', 'pipe', 'ipc'],
    // Ctrl-C in the server's terminal must reach only the server. On Windows, Node.js kills other children at once if
    // their parent is killed.
    detached: true,
    windowsHide: true
  })
  const abandoned = Promise.withResolvers<readonly [null, string]>()
  let timer: NodeJS.Timeout | undefined
  const off = onAbort(signal, () => {
    child.stdin?.destroy()
    timer = setTimeout(() => {
      child.kill('SIGKILL')
      // A process that waits for a dead disk survives that, and must not keep the server from stopping.
      timer = setTimeout(() => abandoned.resolve([null, 'SIGKILL']), grace)
    }, grace)
  })
  for (const [stream, input] of [['out', child.stdout], ['err', child.stderr]] as const) {
    // The streams are missing if the process could not be created.
    if (input != null) createInterface(input).on('line', (text) => onOutput({ stream, text }))
  }
  const messages = new Set<JobMessage>()
  child.on('message', (message) => {
    if (!isJobMessage(message)) return
    messages.add(message)
    onMessage(message)
  })
  try {
    const closed = once(child, 'close') as Promise<[number | null, string | null]>
    const [code, killer] = await Promise.race([closed, abandoned.promise])
    if (code === null) throw new Error(`the process was ended by ${killer}`)
    const hasFailed = code !== 0 && !messages.has('stored') && !signal.aborted
    // The system unit sets this variable, and the unit of `autostart` does not.
    if (hasFailed && run.firstArgs !== undefined && environment['STATE_DIRECTORY'] !== undefined) {
      onOutput({ stream: 'err', text: sandboxRemedy(run) })
    }
    return code
  } finally {
    off()
    clearTimeout(timer)
    child.stdin?.destroy()
  }
}
