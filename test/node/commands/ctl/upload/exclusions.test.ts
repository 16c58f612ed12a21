/** Tests `--exclude` and `--ignore-file` in the forms that shells and editors produce. */
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { LocalWalk } from '../../../../../node/folders/disk/local-walk.ts'
import { toArray } from '../../../../../src/base/async/to-array.ts'
import { seeded } from '../../../../src/cluster/test-cluster.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'

const files = [
  'index.html',
  'a.log',
  'drafts/one.html',
  'drafts/café.md',
  'posts/[id].html',
  'posts/i.html',
  'posts/drafts',
  '#notes'
]

/** Creates `project/dist` with these files, and makes `project` the working folder. */
async function setUp (paths: readonly string[] = files) {
  const home = await temporaryFolder()
  for (const path of paths) {
    await mkdir(dirname(join(home, 'project/dist', path)), { recursive: true })
    await writeFile(join(home, 'project/dist', path), '')
  }
  await symlink('dist', join(home, 'project/current'))
  vi.stubEnv('HOME', home)
  vi.spyOn(process, 'cwd').mockReturnValue(join(home, 'project'))
  onTestFinished(() => void vi.unstubAllEnvs().restoreAllMocks())

  /** Returns the files that are left out, and the warnings. */
  async function run (exclude: readonly string[], ignoreFile: readonly string[] = [], given = 'dist') {
    const flags = {
      exclude,
      ignoreFile: ignoreFile.map((path) => join(home, path)),
      preserveMode: false,
      preserveMtime: false
    }
    const walk = await LocalWalk.of(flags, { includesHidden: () => true })
    const found = (await toArray(walk.open(join(home, 'project/dist'), given).paths())).map(({ relative }) => relative)
    return { excluded: paths.filter((path) => !found.includes(path)), warnings: walk.warnings() }
  }
  return { home, run }
}

const drafts = { excluded: ['drafts/one.html', 'drafts/café.md'], warnings: '' }

it.for([
  'drafts/',
  '/drafts',
  './drafts',
  'dist/drafts/',
  './dist/drafts',
  '/dist/drafts/',
  'dist//drafts',
  '../project/dist/drafts/',
  'dist/posts/../drafts',
  'current/drafts',
  '~/project/dist/drafts',
  'HOME/project/dist/drafts/',
  'HOME/project/*/drafts/*',
  '**/dist/drafts',
  'dist/drafts/**',
  '.\\dist\\drafts\\'
])('leaves out the drafts for %s', async (pattern) => {
  const { home, run } = await setUp()
  expect(await run([pattern.replace('HOME', home)])).toEqual(drafts)
})

it('reads an argument as a path, in any Unicode form, and through a link to the source', async () => {
  const { run } = await setUp()
  const paths = ['posts/[id].html', '#notes', 'drafts/café.md']
  expect(await run(paths.map((path) => `dist/${path.normalize('NFD')}`))).toEqual({
    excluded: files.filter((path) => paths.includes(path)),
    warnings: ''
  })
  expect((await run(['#notes', 'current/*.log'], [], 'current')).excluded).toEqual(['a.log', '#notes'])
})

const rules = '# Entwürfe\n/dist/\n/dist/*\n!/dist/.keep\n/dist/drafts/café.md\ndist/drafts/one.html \n'
const utf16 = Buffer.from(`\uFEFF${rules.replaceAll('\n', '\r\n')}`, 'utf16le')

it.for(Object.entries({
  'UTF-8': rules,
  'a byte-order mark': `\uFEFF/dist/drafts/\n`,
  'CR': rules.replaceAll('\n', '\r'),
  'backslashes': 'dist\\drafts\\\r\n',
  'a final tab': '/dist/drafts/\t\n',
  'UTF-16LE': utf16,
  'UTF-16BE': Buffer.from(utf16).swap16(),
  'Windows-1252': Buffer.from(rules, 'latin1')
}))("reads the repository's ignore file with %s, but never excludes the source itself", async ([, content]) => {
  const { home, run } = await setUp()
  await writeFile(join(home, 'project/.gitignore'), content)
  expect(await run([], ['project/.gitignore'])).toEqual(drafts)
})

it('reads an ignore file relative to its own folder, wherever that is', async () => {
  const { home, run } = await setUp()
  for (
    const [path, text] of [
      ['rules', '/project/dist/drafts'],
      ['project/dist/drafts/rules', '/one.html\n./café.md']
    ] as const
  ) {
    await writeFile(join(home, path), text)
    expect(await run([], [path])).toEqual(drafts)
  }
  await writeFile(join(home, 'project/dist/.deployignore'), 'dist/drafts')
  expect(await run([], ['project/dist/.deployignore'])).toEqual(drafts)
  // With a subfolder `dist`, the project's own file means that one.
  await mkdir(join(home, 'project/dist/dist'))
  expect(await run([], ['project/dist/.deployignore'])).toEqual({
    excluded: [],
    warnings: expect.stringMatching(/^warning: --ignore-file .* left nothing out/) as string
  })
})

it('lets a negation undo a pattern in the same reading, but never one that is relative to the source', async () => {
  const { run } = await setUp()
  expect((await run(['dist/drafts/*', '!dist/drafts/one.html'])).excluded).toEqual(['drafts/café.md'])
  expect((await run(['*.log', '!dist/a.log'])).excluded).toEqual(['a.log'])
})

it('names the arguments that match nothing, or would exclude everything', async () => {
  const { run } = await setUp()
  const mistakes = ['draft/', 'dist', 'dist/*', 'dsit/drafts/*', '**/drfts', '*.{md,log}']
  const { excluded, warnings } = await run([
    ...mistakes,
    '*.tmp',
    '**/*.bak',
    'dist/*.map',
    '/posts/*.map',
    '!other',
    'drafts/',
    'drafts/one.html'
  ])
  expect([excluded, warnings.match(/(?<=--exclude ").*(?=")/g)]).toEqual([drafts.excluded, mistakes])
})

it('leaves out exactly the file that a shell has completed, whatever its name is', async () => {
  const random = seeded(61)
  const alphabet = ['a', 'b', '[', ']', ' ', '!', '#', '\\', '(', '$', '^', '+', '{', '|', 'é', '*', '?', '-', '.']
  const name = (): string => Array.from({ length: 4 }, () => alphabet[Math.floor(random() * alphabet.length)]).join('')
  const paths = Array.from({ length: 200 }, (_, at) => `${at}/${name()}/${name()}`)
  const { run } = await setUp(paths)
  const chosen = paths.filter((_, at) => at % 2 === 0)
  expect(await run(chosen.map((path) => `dist/${path}`))).toEqual({ excluded: chosen, warnings: '' })
})
