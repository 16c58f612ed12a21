/** The point at which a test delays, fails or stops the calls of a simulated process. */

export interface Call {
  /** The name of a method of `FileSystem` or `OpenFile`, `create`, or a name that starts with `index`. */
  readonly name: string
  readonly path: string
}

/**
 * `short` transfers only a part of the bytes of a `read` or `write`. `wrong` makes a `read` return a flipped bit. Other
 * calls ignore both.
 */
export type Fault = 'EIO' | 'ENOSPC' | 'EMFILE' | 'short' | 'wrong'

/** Runs `effect`, which is atomic, at some time before it resolves. For a killed process, it never runs it. */
export type Dispatch = <T>(call: Call, effect: (fault?: Fault) => T | Promise<T>) => Promise<T>

export const withoutFaults: Dispatch = async (_call, effect) => await effect()

export const systemError = (code: string, path: string): Error => Object.assign(new Error(`${code}: ${path}`), { code })

export function throwIfFailed (fault: Fault | undefined, path: string): void {
  if (fault !== undefined && fault !== 'short' && fault !== 'wrong') throw systemError(fault, path)
}
