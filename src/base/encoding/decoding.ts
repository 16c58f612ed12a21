import { errorText } from '../component.ts'
import { DecodeError } from '../errors.ts'

/** Calls `decode`, and wraps any error in a DecodeError whose message starts with `context`. */
export function decoding<T> (context: string, decode: () => T): T {
  try {
    return decode()
  } catch (cause) {
    throw new DecodeError(`${context}: ${errorText(cause)}`, { cause })
  }
}
