/** Tests which checks and tests `npm test -- --changed` selects in this repository. */
import { execFileSync } from 'node:child_process'
import { rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ChangeScope, changeSince } from '../../runner/changed.ts'
import { inputsOf, usesBuild } from '../../runner/inputs.ts'
import { readPromises } from '../../runner/promises.ts'
import { withChange } from '../../runner/selection.ts'
import { isProduct, matches, Sources } from '../../runner/sources.ts'
import { filesOf, root, suites } from '../../runner/suites.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const sources = new Sources(root)
const inCi = suites.filter(({ tier }) => tier !== 'all')
const product = [...sources.files].filter(isProduct)

function selectionFor (...changed: readonly string[]) {
  const { chosen, explanation } = withChange(inCi, changed, sources)
  return {
    wholeSuites: chosen.filter(({ files }) => files === undefined).map(({ suite }) => suite.name),
    files: chosen.flatMap(({ files = [] }) => files),
    builds: chosen.some(({ suite, files = filesOf(suite) }) => usesBuild(sources, suite, files)),
    printed: explanation.join('\n')
  }
}

test('the table of promises covers every folder of the product, and names none that does not exist', () => {
  const uncovered = new ChangeScope(sources, product).unplaced.filter((file) => !file.startsWith('node/build/'))
  expect(uncovered, 'add their folders to the table in docs/contributors/development.md').toEqual([])
  const patterns = readPromises().flatMap(({ code }) => code)
  expect(patterns.filter((pattern) => !product.some((file) => matches(file, [pattern])))).toEqual([])
})

test('a product file selects the tests that import it, and the process tests of its folder', () => {
  const { wholeSuites, files, builds, printed } = selectionFor('src/features/repair/scrub/scrub.ts')
  expect([wholeSuites, builds]).toEqual([['types', 'lint', 'api', 'declarations', 'project'], true])
  // The second one imports the file only through other modules.
  for (const name of ['e2e/servers/scrub', 'node/stored/stored']) expect(files).toContain(`test/${name}.test.ts`)
  for (const name of ['e2e/servers/links', 'src/api/multipart']) expect(files).not.toContain(`test/${name}.test.ts`)
  expect(printed).toMatch(/folder of src\S+scrub.ts: .*e2e\/servers\/scrub.*left out: .*one-year/s)
})

test('the declarations are checked after a change to a module that only types refer to, or to their check', () => {
  for (const file of ['src/pinset/consensus/consensus.ts', 'node/node-peer.ts', 'test/package-declarations.ts']) {
    expect(selectionFor(file).wholeSuites, file).toContain('declarations')
  }
  expect(selectionFor('docs/raft.md').wholeSuites).not.toContain('declarations')
})

test('a command selects the tests beside it, although they only run the built program', () => {
  expect(selectionFor('node/commands/follow/run.ts').files).toContain('test/node/commands/follow.test.ts')
})

test('a unit test selects itself, and needs no build', () => {
  const file = 'test/src/api/multipart.test.ts'
  expect(selectionFor(file)).toMatchObject({ wholeSuites: ['types', 'lint', 'project'], files: [file], builds: false })
})

test('a changed test runs in every suite that has it', () => {
  const { chosen } = withChange(inCi, ['test/e2e/servers/two-peers.test.ts'], sources)
  expect(chosen.map(({ suite }) => suite.name)).toEqual(expect.arrayContaining(['unit', 'oldest-node']))
})

test.for(
  [
    ['a helper', 'test/e2e/servers/packs/store.ts', 'test/e2e/servers/packs/rollback.test.ts'],
    ['a preloaded module', 'test/aging/skip-time.ts', 'test/aging/one-year.test.ts'],
    ['a data file with a computed name', 'test/node/stored/0.1.0.tar.gz', 'test/e2e/servers/upgrades.test.ts'],
    ['a test page', 'test/e2e/page/index.html', 'test/e2e/tabs/tab-life.spec.ts'],
    ['a document', 'docs/website.md', 'test/interop/website.test.ts']
  ] as const
)('%s selects the tests that use it', ([, changed, user]) => {
  const { chosen } = withChange(inCi, [changed], sources)
  expect(chosen.flatMap(({ suite, files = filesOf(suite) }) => files)).toContain(user)
})

test('a deleted document selects the test of the links', () => {
  const { chosen } = withChange(inCi, ['docs/deleted.md'])
  expect(chosen.flatMap(({ files = [] }) => files)).toContain('test/node/project/readme.test.ts')
})

test.for(['package-lock.json', 'src/new-folder/file.ts', 'node/build/build.ts', 'tools/new.sh'])(
  '%s cannot be placed, and selects everything',
  (file) => {
    const { wholeSuites, printed } = selectionFor('docs/raft.md', file)
    expect(wholeSuites).toEqual(inCi.map(({ name }) => name))
    expect(printed).toContain(`is unknown: ${file}\n`)
  }
)

test('the affected suites beyond CI are named, but not selected', () => {
  const { files, printed } = selectionFor('test/aging/ten-years.test.ts', 'src/model/pin/pin.proto')
  expect(files).not.toContain('test/aging/ten-years.test.ts')
  expect(printed).toMatch(/--suite=\S*\bgo,\S*ten-years/)
})

test('a suite depends only on the documents and the tests that it reads', () => {
  const readers = (file: string): readonly string[] =>
    suites.filter((suite) => inputsOf(sources, suite, filesOf(suite)).includes(file)).map(({ name }) => name)
  expect(readers('docs/reference/performance.md')).toContain('ten-years')
  for (const file of ['docs/raft.md', 'README.md', 'test/e2e/servers/links.test.ts']) {
    expect(readers(file).filter((name) => ['ten-years', 'go', 'more-damage', 'unit'].includes(name)), file).toEqual([])
  }
})

test('a change consists of the uncommitted files, or else of the last commit', async () => {
  const folder = await temporaryFolder()
  const git = (line: string): unknown =>
    execFileSync('git', `-c user.name=test -c user.email=test@example.com ${line}`.split(' '), { cwd: folder })
  git('init --quiet')
  for (const name of ['a', 'b', 'c']) {
    await writeFile(join(folder, name), name)
    git('add .')
    git(`commit --no-gpg-sign --message ${name}`)
  }
  expect(changeSince(folder)).toEqual({ base: 'HEAD~1', files: ['c'] })
  await rename(join(folder, 'a'), join(folder, 'né'))
  expect(changeSince(folder)).toEqual({ base: 'HEAD', files: ['a', 'né'] })
  expect(changeSince(folder, 'HEAD~2').files).toEqual(['a', 'b', 'c', 'né'])
  expect(() => changeSince(folder, 'test/src')).toThrow('Give a commit')
})
