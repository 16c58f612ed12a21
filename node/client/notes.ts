/** Reports warnings and notes that contain the names of files. */
import { printable } from '../../src/base/encoding/printable.ts'
import type { ClientContext } from './context.ts'

/** Reports each text as one line, with its control characters escaped. */
export function note ({ err }: Pick<ClientContext, 'err'>, ...lines: readonly string[]): void {
  for (const line of lines) err(`${printable(line.toWellFormed())}\n`)
}
