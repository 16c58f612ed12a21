/**
 * The server's side of its contract with the supervisor. The server reports on stdout that it has started. It shuts
 * down when stdin ends, which also happens if the supervisor is killed.
 */

/** The environment variable by which a server knows that a supervisor has started it. */
export const supervisedVariable = 'PINSWARM_SUPERVISED'

/** The start of the line that reports the start. The server's version follows. Native addons write to stdout too. */
export const startedPrefix = 'pinswarm has started: '

export const isSupervised = (environment: Readonly<Record<string, string | undefined>>): boolean =>
  environment[supervisedVariable] === '1'
