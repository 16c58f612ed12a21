/** Reads a size that the user has typed. */
import { lacksUnit, readSize, sizeProblem } from '../../../../src/base/input/size.ts'

/** Throws with the reason if the text is not a size. `subject` begins that message. */
export function typedSize (subject: string, text: string): number {
  const bytes = lacksUnit(text) ? undefined : readSize(text)
  if (bytes === undefined) throw new Error(`${subject} ${sizeProblem(text) ?? 'must be a size, such as 10 GB'}`)
  return bytes
}
