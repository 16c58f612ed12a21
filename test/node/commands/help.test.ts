/** Tests that `--help` output fits in 120 columns, like that of the Go programs. */
import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { runFollow } from '../../../node/commands/follow/program.ts'
import { runService, serviceProgram } from '../../../node/commands/service/program.ts'
import { runInside } from './run-inside.ts'

const wide = (text: string): readonly string[] => text.split('\n').filter((line) => line.length > 120)

/** Lists every subcommand as a sequence of words. */
const commandsOf = (command: Command, before: readonly string[] = []): ReadonlyArray<readonly string[]> =>
  command.commands.flatMap((inner) => [[...before, inner.name()], ...commandsOf(inner, [...before, inner.name()])])

test('ipfs-cluster-service help fits in 120 columns', async () => {
  const unused = (): never => {
    throw new Error('nothing runs')
  }
  const commands = commandsOf(serviceProgram({
    get stdin () {
      return unused()
    },
    environment: {},
    out: unused,
    write: unused,
    tell: unused,
    onSignal: unused,
    exitNow: unused
  }))
  expect(commands.length).toBeGreaterThan(20)
  for (const words of [[], ...commands]) {
    const { code, stdout } = await runInside(runService, [...words, '--help'])
    expect([code, wide(stdout)], words.join(' ')).toEqual([0, []])
  }
})

test('ipfs-cluster-follow help fits in 120 columns', async () => {
  for (const words of [[], ['cats'], ...['info', 'init', 'run', 'list'].map((command) => ['cats', command])]) {
    const { code, stdout } = await runInside(runFollow, [...words, '--help'])
    expect([code, wide(stdout)], words.join(' ')).toEqual([0, []])
  }
})
