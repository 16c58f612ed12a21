/**
 * The server's side of its contract with the supervisor. The server writes its version to stdout once it has started,
 * and its log to stderr. It shuts down when stdin ends, which also happens if the supervisor is killed.
 */

/** The environment variable by which a server knows that a supervisor has started it. */
export const supervisedVariable = 'PINSWARM_SUPERVISED'

export const isSupervised = (environment: Readonly<Record<string, string | undefined>>): boolean =>
  environment[supervisedVariable] === '1'
