/**
 * Smoke test of a user's first steps: start a peer, add a file with the printed command, check its status, read it
 * back, and press Ctrl-C.
 */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const content = 'kept by the cluster\n'

/**
 * Runs the smoke test. `start` is the command that the user types in `cwd`. The peer listens only on loopback, on free
 * ports.
 */
export async function smokeTest (start: string, cwd: string, environment: NodeJS.ProcessEnv = {}): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-main-job-'))
  const env = {
    ...process.env,
    ...environment,
    IPFS_CLUSTER_PATH: join(folder, 'peer'),
    CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
    CLUSTER_MDNSINTERVAL: '0s'
  }
  const run = (command: string): string => {
    const { status, stdout, stderr } = spawnSync(command, { shell: true, cwd, env, encoding: 'utf8' })
    if (status !== 0) throw new Error(`${command} exited with ${String(status)}: ${stdout}${stderr}`)
    return stdout
  }
  // Use a separate process group, as a terminal does, so that Ctrl-C reaches all child processes.
  const peer = spawn(`${start} --randomports`, {
    shell: true,
    cwd,
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe']
  })
  const signal = (name: NodeJS.Signals): void => {
    if (peer.pid !== undefined && peer.exitCode === null && peer.signalCode === null) process.kill(-peer.pid, name)
  }
  const closed = once(peer, 'close')
  let output = ''
  const row = (label: string): string | undefined => new RegExp(`^ +${label} +(.+)$`, 'm').exec(output)?.[1]
  try {
    const ready = new Promise<void>((resolve, reject) => {
      for (const stream of [peer.stdout, peer.stderr]) {
        stream.on('data', (data: Buffer) => {
          output += data.toString()
          if (row('A second peer') !== undefined) resolve()
        })
      }
      peer.on('close', (code) => {
        reject(new Error(`${start} exited with ${code}: ${output}`))
      })
    })
    await ready
    const add = row('Add a file') ?? ''
    if (add.includes('npx')) throw new Error(`npx may query the registry: ${add}`)
    const path = join(folder, 'note.txt')
    await writeFile(path, content)
    const [, cid = ''] = /^added (\w+) note\.txt$/m.exec(run(add.replace(/FILE$/, `--wait ${path}`))) ?? []
    const ctl = add.replace(/ add FILE$/, '')
    if (!run(`${ctl} status ${cid}`).includes(': PINNED |')) throw new Error(`${cid} is not pinned`)
    if (run(`${ctl} cat ${cid}`) !== content) throw new Error(`the content of ${cid} differs from the added file`)
    signal('SIGINT')
    await closed
    if (existsSync(join(folder, 'peer/cluster.lock'))) {
      throw new Error(`${start} did not shut down gracefully: ${output}`)
    }
  } finally {
    signal('SIGKILL')
    await closed.catch(() => {})
    await rm(folder, { recursive: true, force: true })
  }
}
