/**
 * Runs commands in Linux network and mount namespaces with only loopback, for tests that listen on all addresses or
 * discover peers.
 */
import { spawnSync } from 'node:child_process'

/**
 * The command that creates the namespaces. As root, it omits the user namespace, because some systems do not allow user
 * namespaces.
 */
const unshare = process.getuid?.() === 0 ? ['unshare', '-nm'] : ['unshare', '-rnm']
const script = 'ip link set lo up && exec "$@"'

/** Returns the program and arguments that run a command in an isolated namespace. */
export const inNamespace = (command: readonly string[]): readonly [program: string, ...args: string[]] => {
  const [program = '', ...args] = unshare
  return [program, ...args, 'sh', '-c', script, 'sh', ...command]
}

const [program, ...args] = inNamespace(['true'])
/** Whether this machine can create the namespaces. */
export const hasNamespaces = spawnSync(program, args).status === 0
