import { onTestFinished } from 'vitest'

/** Pretends that the rest of the test runs on a terminal, on which the user types these lines. */
export function onTerminal (...answers: string[]): void {
  for (const stream of [process.stdin, process.stderr]) {
    const { isTTY } = stream
    onTestFinished(() => void Object.assign(stream, { isTTY }))
    stream.isTTY = true
  }
  for (const answer of answers) process.stdin.push(`${answer}\n`)
}
