/** Completes the server's refusal to share a name that has hidden files. */
import { errorText } from '../../../../../src/base/component.ts'
import { errorCodeOf } from '../../../../../src/base/error-codes.ts'
import { quoted } from '../../../invocation.ts'

/**
 * Returns the refusal with a command that accepts `--allow-hidden`, for the commands that lack that option. Returns
 * undefined for any other error.
 */
export const hiddenFileAdvice = (error: unknown, program: string, name: string): string | undefined =>
  errorCodeOf(error) === 'hidden_file'
    ? `${errorText(error)} with: ${program} name set ${quoted(name)} --share`
    : undefined
