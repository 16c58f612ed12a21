/** Asks for a secret on the terminal. */
import { createInterface } from 'node:readline'

/**
 * Reads one line without showing it. The question goes to stderr. Returns undefined after Ctrl-C or Ctrl-D. The caller
 * must check that stdin is a terminal.
 */
export async function askForSecret (question: string): Promise<string | undefined> {
  // This turns off the echo of the terminal. Without an output, readline has none of its own.
  const lines = createInterface({ input: process.stdin, terminal: true, historySize: 0 })
  const { promise, resolve } = Promise.withResolvers<string | undefined>()
  lines.once('line', resolve).once('close', () => resolve(undefined))
  process.stderr.write(question)
  const secret = await promise
  lines.close()
  process.stderr.write('\n')
  return secret
}
