/** Checks the assignment of test files to tiers, and how the arguments of `npm test` select them. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readPromises, withoutSuffix } from '../../runner/promises.ts'
import { select } from '../../runner/selection.ts'
import { filesOf, findFiles, longest, root, stages, suites, suitesOf } from '../../runner/suites.ts'

test('every test file belongs to a tier', () => {
  const assigned = new Set(suites.flatMap((suite) => filesOf(suite)))
  const files = globSync('{src,node,web,test}/**/*.{test,spec}.*', { cwd: root })
  expect(files.length).toBeGreaterThan(400)
  expect(files.filter((file) => !assigned.has(file)), 'add these files to test/runner/suites.ts').toEqual([])
})

test('every pattern of a suite matches a file', () => {
  const stale = [...suitesOf('vitest'), ...suitesOf('playwright')].flatMap(({ runner, include, exclude = [] }) =>
    [...include, ...exclude].filter((pattern) => findFiles(runner, [pattern]).length === 0)
  )
  expect([...stale, ...longest.filter((pattern) => findFiles('vitest', [pattern]).length === 0)]).toEqual([])
})

test('`npm test` needs no root, browser or kubo, and starts daemons in only one test', () => {
  const needsMore =
    /\b(?:createPeerProcess|createKubo|startKubo)\(|\/(?:browser|namespace|prerequisites|small-file-system)\.ts'\n/
  const files = select([]).selected.flatMap(({ suite }) => filesOf(suite))
  expect(files.filter((file) => needsMore.test(readFileSync(join(root, file), 'utf8'))))
    .toEqual(['test/e2e/servers/two-peers.test.ts'])
})

test('every promise in the manual has tests, and CI runs them', () => {
  const inCi = select(['--tier=ci']).selected.flatMap(({ suite }) => filesOf(suite)).map(withoutSuffix)
  const promises = readPromises()
  expect(promises.length).toBeGreaterThan(20)
  for (const { promise, tests } of promises) {
    expect(tests, promise).not.toEqual([])
    expect(tests.filter((name) => !inCi.includes(name)), promise).toEqual([])
  }
})

const namesFor = (...args: string[]): string[] => select(args).selected.map(({ suite }) => suite.name)

test('each tier includes the tiers before it', () => {
  expect(namesFor()).toEqual(['project', 'content', 'unit'])
  expect(namesFor('--tier=ci')).toEqual(expect.arrayContaining(['unit', 'timers', 'lint']))
  expect(namesFor('--tier=ci')).not.toContain('firefox')
  expect(namesFor('--tier', 'all')).toHaveLength(suites.length)
})

test('CI starts with its cheap suites, beside only those that mostly wait', () => {
  expect(namesFor('--tier=ci').filter((name) => name !== 'timers' && name !== 'servers').slice(0, 9))
    .toEqual(['types', 'lint', 'api', 'declarations', 'project', 'oldest-node', 'mocks', 'content', 'unit'])
})

test.for(['one-year', 'damage', 'many-members'])('only suites of the lowest priority run beside %s', (name) => {
  const stage = stages.find((each) => each.suites.some((suite) => suite.name === name))
  expect(stage?.atOnce).toBe(1)
  expect(stage?.suites.filter(({ inBackground, lowPriority }) => inBackground === true && lowPriority !== true))
    .toEqual([])
})

test('a path selects files of any tier, each in one suite, and the options go to its runner', () => {
  expect(
    select(['./test/src/network/join/join', '-t', 'title', 'tab-and-tab']).selected.map((
      { suite, files = [], flags }
    ) => [suite.name, [...files, ...flags]])
  )
    .toEqual([
      ['unit', ['test/src/network/join/join-link.test.ts', '--testNamePattern=title']],
      ['pages', ['test/e2e/tabs/tab-and-tab.spec.ts', '--grep=title']]
    ])
  expect(namesFor('--suite=chromium', 'test/src/network/join')).toEqual(['chromium'])
  expect(namesFor('--suite=unit,content', '--suite=mocks')).toEqual(['mocks', 'content', 'unit'])
})

test('--resume takes only whole suites', () => {
  expect(select(['--resume', '--suite=unit']).isResumed).toBe(true)
  for (const args of [['test/src/network/join'], ['-t', 'title'], ['--', '--bail=1'], ['--changed']]) {
    expect(() => select(['--resume', ...args])).toThrow('runs whole suites')
  }
})

test('--repeat takes any selection that has test files, but not --resume', () => {
  expect(select([]).rounds).toBeUndefined()
  expect(select(['--repeat', '5', 'tab-and-tab'])).toMatchObject({ ...select(['tab-and-tab']), rounds: 5 })
  expect(select(['--suite=lint,unit', '--repeat=1']).rounds).toBe(1)
  expect(() => select(['--repeat=2', '--suite=lint'])).toThrow('does not repeat checks and long simulations')
  expect(() => select(['--repeat=2', '--resume'])).toThrow('either --repeat or --resume')
})

test.for(['0', '-1', '1.5', '1e3', '0x10', '', 'Infinity', '1000000', 'test/src'])(
  '--repeat=%s is an error',
  (value) => {
    expect(() => select([`--repeat=${value}`])).toThrow('takes a number of rounds')
  }
)

test.for(
  [
    ['--tier=fast', 'no tier "fast"'],
    ['--suite=unit,units', 'no suite "units"'],
    ['test/nowhere', 'no file that matches "test/nowhere"'],
    ['--teir', "Unknown option '--teir'"]
  ] as const
)('%s is an error', ([arg, message]) => {
  expect(() => select([arg])).toThrow(message)
})
