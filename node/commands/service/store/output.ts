/** The output of the `store` commands. */
import { wrapped } from '../../ctl/format/table.ts'
import { isInteractive, statusLine } from '../../ctl/progress.ts'
import type { ServiceContext } from '../context.ts'

/** The exit code of a command that has finished, but has found damage. `ipfs verify` uses it too. */
export const damageFound = 4

export interface Progress {
  readonly update: (text: string) => void
  readonly warn: (text: string) => void
}

/** Shows the progress of `work` on stderr: as a status line on a terminal, and otherwise as a line every 10 s. */
export async function withProgress<T> ({ err }: ServiceContext, work: (progress: Progress) => Promise<T>): Promise<T> {
  const line = isInteractive() ? statusLine(err) : undefined
  let shownAt = -Infinity
  return await work({
    update: (text) => {
      if (line !== undefined) return line.update(text)
      if (performance.now() - shownAt < 10_000) return
      shownAt = performance.now()
      err(`${text}\n`)
    },
    warn: (text) => {
      line?.clear()
      err(wrapped(text))
    }
  }).finally(line?.clear)
}
