/** Tests that `--help` output fits in 120 columns, like that of the Go programs. */
import { expect, test } from 'vitest'
import { allCommands } from '../../../node/commands/cli/command.ts'
import { followProgram } from '../../../node/commands/follow/commands.ts'
import { runFollow } from '../../../node/commands/follow/program.ts'
import { serviceProgram } from '../../../node/commands/service/commands.ts'
import { runService } from '../../../node/commands/service/program.ts'
import { runInProcess } from './run-in-process.ts'

const wide = (text: string): readonly string[] => text.split('\n').filter((line) => line.length > 120)

test.each([[serviceProgram.name, serviceProgram, runService, 20], [followProgram.name, followProgram, runFollow, 5]])(
  '%s help fits in 120 columns',
  async (_, program, run, count) => {
    const commands = allCommands<never>(program)
    expect(commands.length).toBeGreaterThan(count)
    for (const [words] of commands) {
      const { code, stdout } = await runInProcess(run, [...words, '--help'])
      expect([code, wide(stdout)], words.join(' ')).toEqual([0, []])
    }
  }
)
