/** Generates shell completion scripts. */
import { bashCompletion } from './bash.ts'
import { fishCompletion } from './fish.ts'
import type { CompletionProgram } from './words.ts'
import { zshCompletion } from './zsh.ts'

const shells: Readonly<Record<string, (program: CompletionProgram) => string>> = {
  bash: bashCompletion,
  zsh: zshCompletion,
  fish: fishCompletion
}

/** Returns the completion script for `shell`. Throws RangeError if the shell is not supported. */
export function completionScript (shell: string, program: CompletionProgram): string {
  const write = Object.hasOwn(shells, shell) ? shells[shell] : undefined
  if (write === undefined) throw new RangeError(`completion is there for ${Object.keys(shells).join(', ')}`)
  return write(program)
}
