/** Types and helpers for defining the commands of `ipfs-cluster-ctl`. */
import type { Noun } from '../../../src/api/overview/phrases.ts'
import type { LocalApi } from '../../apis/local-api.ts'
import type { ClientContext } from '../../client/context.ts'
import type { Definition, Input } from '../cli/command.ts'
import { isPinswarm } from '../cli/command.ts'
import type { Flags } from '../cli/flags.ts'
import type { Output } from './output.ts'

export * from '../cli/flags.ts'

/** Thrown if a check finds damaged or under-replicated pins. It has its own exit code. */
export class DamageError extends Error {
  override name = 'DamageError'
}

export interface CtlContext extends ClientContext {
  readonly out: Output
  /** The program name with the options that select the same machine again. It never contains credentials. */
  readonly sameMachine: string
  /** The API of the peer in a local folder. Undefined if the peer was selected by its address. */
  readonly local?: LocalApi | undefined
  /** The folder from `--config`, or an empty string for the default one. Undefined with `--host`. */
  readonly configFolder?: string | undefined
  /** The keys of the global flags that were given, such as `basicAuth`. */
  readonly givenGlobals?: ReadonlySet<string> | undefined
}

export type CommandContext<F extends Flags> = CtlContext & Input<F>

/** Defines a command, inferring the flag types for `run`. */
export const command = <const F extends Flags>(parts: Definition<CtlContext, F>): Definition<CtlContext> =>
  parts as Definition<CtlContext>

/**
 * Returns true if the program is `pinswarm` and prints text to a terminal. In all other cases, the output must match
 * that of `ipfs-cluster-ctl`.
 */
export const isForPerson = ({ program, out }: CtlContext): boolean =>
  isPinswarm(program) && out.encoding === 'text' && process.stdout.isTTY

/**
 * Returns the noun for pins in reports. A terminal gets "item", because a pin may be a whole folder. Other output gets
 * "file", which scripts expect.
 */
export const nounOf = (context: CtlContext): Noun => isForPerson(context) ? 'item' : 'file'
