/** Tests the layout and the vocabulary of the help of every command. */
import { expect, test } from 'vitest'
import { allCommands, loaded } from '../../../node/commands/cli/command.ts'
import { wrap } from '../../../node/commands/cli/wrap.ts'
import { ctlProgram } from '../../../node/commands/ctl/commands.ts'
import { runCtl } from '../../../node/commands/ctl/program.ts'
import { followProgram } from '../../../node/commands/follow/commands.ts'
import { runFollow } from '../../../node/commands/follow/program.ts'
import { serviceProgram } from '../../../node/commands/service/commands.ts'
import { runService } from '../../../node/commands/service/program.ts'
import { startProgram } from '../../../node/commands/service/start-program.ts'
import { runInProcess } from './run-in-process.ts'
import { runPinswarm } from './run-pinswarm.ts'

const wide = (text: string): readonly string[] => text.split('\n').filter((line) => line.length > 80)

test.each([
  [startProgram.name, startProgram, runPinswarm, 70],
  [ctlProgram.name, ctlProgram, runCtl, 50],
  [serviceProgram.name, serviceProgram, runService, 20],
  [followProgram.name, followProgram, runFollow, 5]
])('%s help fits in 80 columns, and uses the words of the manual', async (name, program, run, count) => {
  const commands = allCommands<never>(program)
  expect(commands.length).toBeGreaterThan(count)
  for (const [words] of commands) {
    const { code, stdout } = await runInProcess(run, [...words, '--help'])
    expect.soft([code, wide(stdout)], words.join(' ')).toEqual([0, []])
    expect(stdout).toContain(`Usage: ${[name, ...words].join(' ')}`)
    expect.soft(stdout).not.toMatch(/\s(?:replicas?|factors?|the\speer(?!\sID))\b/)
  }
})

test('the first screen of pinswarm --help lists the everyday commands', async () => {
  const screen = (await runInProcess(runPinswarm, ['--help'])).stdout.split('\n').slice(0, 24).join('\n')
  expect(screen.match(/(?<=^ {2})\w+/gm)?.slice(0, 7)).toEqual([
    'add',
    'publish',
    'ls',
    'get',
    'status',
    'backup',
    'restore'
  ])
})

test('every command with replication factors has --copies', async () => {
  for (const [words, command] of [...allCommands<never>(ctlProgram), ...allCommands<never>(serviceProgram)]) {
    const { flags = {} } = await loaded(command)
    if ('replicationMin' in flags) expect(flags, words.join(' ')).toHaveProperty('copies')
  }
})

test('wrapping keeps list items, columns, cells, quoted commands and long words', () => {
  expect(wrap('- one two three', 10)).toBe('- one two\n  three')
  expect(wrap('key  one two three', 12)).toBe('key  one two\n     three')
  expect(wrap('one | two three', 13)).toBe('one\n  | two three')
  expect(wrap('run "pin rm x".', 12)).toBe('run\n"pin rm x".')
  expect(wrap('  - /ip4/127.0.0.1', 10)).toBe('  - /ip4/127.0.0.1')
})
