/** Shows the progress of a command that can run for hours, also in a log. */
import { advancedOnChange } from '../../../system/progress-channel.ts'
import type { Streams } from '../../prompt.ts'
import { wrapped } from '../format/table.ts'
import { isInteractive, statusLine } from './progress.ts'

export interface Progress {
  readonly update: (text: string) => void
  readonly warn: (text: string) => void
  /** Removes the status line, so that other output can follow. */
  readonly clear: () => void
}

/** Shows the progress of `work` on stderr: as a status line on a terminal, and otherwise as a line every 10 s. */
export async function withProgress<T> (
  { err }: Pick<Streams, 'err'>,
  work: (progress: Progress) => Promise<T>
): Promise<T> {
  const line = isInteractive() ? statusLine(err) : undefined
  const observe = advancedOnChange()
  let shownAt = -Infinity
  return await work({
    update: (text) => {
      observe(text)
      if (line !== undefined) return line.update(text)
      if (performance.now() - shownAt < 10_000) return
      shownAt = performance.now()
      err(`${text}\n`)
    },
    warn: (text) => {
      line?.clear()
      err(wrapped(text))
    },
    clear: () => line?.clear()
  }).finally(line?.clear)
}
