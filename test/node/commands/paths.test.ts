/** Tests the expansion of `~` and wildcards, which the shells of Windows leave to the program. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type Invocation, runProgram } from '../../../node/commands/cli/run.ts'
import { ctlProgram } from '../../../node/commands/ctl/commands.ts'
import { commonFlags } from '../../../node/commands/service/flags.ts'
import { temporaryFolder } from '../temporary-folder.ts'

/** Creates a home folder with these files. */
async function homeWith (...paths: readonly string[]): Promise<string> {
  const home = await temporaryFolder()
  for (const path of paths) {
    mkdirSync(dirname(join(home, path)), { recursive: true })
    writeFileSync(join(home, path), '')
  }
  vi.stubEnv('HOME', home)
  onTestFinished(() => void vi.unstubAllEnvs())
  return home
}

async function parse (args: readonly string[], platform: NodeJS.Platform = 'win32') {
  let result: Pick<Invocation<unknown>, 'args' | 'flags' | 'globals'> | undefined
  const fail = (text: string): void => expect.fail(text)
  const program = { ...ctlProgram, flags: { config: commonFlags.config } }
  await runProgram(program, args, { out: fail, err: fail }, async (invocation) => {
    result = invocation
    return await Promise.resolve(0)
  }, platform)
  return result
}

test('expands ~ in the arguments and flags that are local paths, but in arguments only on Windows', async () => {
  const home = await homeWith()
  const add = ['-c', '~/data', 'add', '--ignore-file=~\\rules', '--name', '~', '~', '~draft', '~/My Files"']
  expect(await parse(add)).toMatchObject({
    args: [home, '~draft', `${home}/My Files`],
    flags: { ignoreFile: [`${home}\\rules`], name: '~' },
    globals: { config: `${home}/data` }
  })
  expect(await parse(add, 'linux')).toMatchObject({ args: add.slice(-3), globals: { config: `${home}/data` } })
  expect(await parse(['share', '--ipns-key=~/.ipfs/config', '~/a'], 'linux'))
    .toMatchObject({ args: ['~/a'], flags: { ipnsKey: `${home}/.ipfs/config` } })
  expect(await parse(['get', '~/a', '-o', '~/b'])).toMatchObject({ args: ['~/a'], flags: { output: `${home}/b` } })
  expect(await parse(['backup', '~/a', '~/*'])).toMatchObject({ args: [`${home}/a`, '~/*'] })
  expect(await parse(['publish', '~/a'])).toMatchObject({ args: [`${home}/a`] })
  expect(await parse(['rm', '~/a', '*'])).toMatchObject({ args: ['~/a', '*'] })
})

test('expands every source of name put, but not its destination', async () => {
  const home = await homeWith('a.md', 'b.txt')
  expect((await parse(['name', 'put', '~', '~/*.md', '~/*.txt', '~/']))?.args)
    .toEqual(['~', join(home, 'a.md'), join(home, 'b.txt'), '~/'])
})

test.for(
  [
    ['*.md', ['B.MD', 'a.md']],
    ['?.md', ['B.MD', 'a.md']],
    ['.*', ['.hidden.md']],
    ['[2024] {a,b}\\*.*', ['[2024] {a,b}/README', '[2024] {a,b}/c.md']],
    ['*/*.md', ['[2024] {a,b}/c.md']],
    ['*/README', ['[2024] {a,b}/README']],
    ['*.none', ['*.none']],
    ['missing/*', ['missing/*']],
    ['odd/*', ['odd/*']]
  ] as const
)('expands the pattern %s', async ([pattern, expected]) => {
  const home = await homeWith(
    'a.md',
    'B.MD',
    'amd',
    '.hidden.md',
    '[2024] {a,b}/c.md',
    '[2024] {a,b}/README',
    'odd/*',
    'odd/b'
  )
  symlinkSync('[2024] {a,b}', join(home, 'junction'))
  const others = ['-', 'https://example.org/?a=*']
  expect((await parse(['add', `~/${pattern}`, ...others]))?.args)
    .toEqual([...expected.map((path) => join(home, path)), ...others])
})
