import { errorText } from '../component.ts'
import { DecodeError } from '../errors.ts'

/** Runs a decoder. If it throws, throws a DecodeError whose message is `context`, followed by the cause. */
export function decoding<T> (context: string, decode: () => T): T {
  try {
    return decode()
  } catch (cause) {
    throw new DecodeError(`${context}: ${errorText(cause)}`, { cause })
  }
}
