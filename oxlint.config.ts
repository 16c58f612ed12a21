/** The lint rules, including the import order of the folders of `src`. */

/** The folders of `src`. Each may import only from those before it. */
const layers = ['base', 'model', 'network', 'pinset', 'content', 'cluster', 'features', 'config', 'api']

/** The folders of `src/features`, each with the other features that it may import. */
const features: Readonly<Record<string, readonly string[]>> = {
  access: ['repair'],
  alerts: ['repair'],
  backup: [],
  customers: ['editing', 'publishing'],
  editing: ['publishing'],
  folders: [],
  jobs: [],
  publishing: [],
  repair: [],
  rewards: ['repair'],
  sharing: []
}

const portable = {
  group: ['node:*', '**/node/**', '**/web/**', '**/test/**'],
  message: 'src runs in Node.js and in browsers. Pass platform features in as components.'
}

/** Forbids relative imports from folders with these names. */
const folders = (names: readonly string[], message: string) => ({ regex: `^(\\.\\./)+(${names.join('|')})/`, message })

const laterLayers = (layer: string) =>
  folders(
    layers.slice(layers.indexOf(layer) + 1),
    `src/${layer} may import only the layers that precede it in oxlint.config.ts.`
  )

/** An override replaces the patterns of earlier ones, so each must list all that apply to its files. */
const restrictImports = (files: string, ...patterns: readonly object[]) => ({
  files: [files],
  rules: { 'no-restricted-imports': ['error', { patterns: [portable, ...patterns] }] }
})

const importRules = [
  restrictImports('src/**/*.ts'),
  ...layers.slice(0, -1).map((layer) => restrictImports(`src/${layer}/**/*.ts`, laterLayers(layer))),
  restrictImports(
    'src/pinset/{crdt,crdt-map,records}/**/*.ts',
    laterLayers('pinset'),
    folders(['model/pin', 'reader', 'consensus'], 'The replicated map must not depend on the values that it stores.')
  ),
  ...Object.entries(features).map(([feature, allowed]) =>
    restrictImports(
      `src/features/${feature}/**/*.ts`,
      laterLayers('features'),
      folders(
        Object.keys(features).filter((other) => other !== feature && !allowed.includes(other)),
        'Move code that features share to a lower layer, or list the dependency in oxlint.config.ts.'
      )
    )
  )
]

const anySignal = {
  object: 'AbortSignal',
  property: 'any',
  message: 'Its result leaks while a listener remains on it. Use src/base/async/signals.ts.'
}

const plainRename = {
  name: 'node:fs/promises',
  importNames: ['rename'],
  message: 'Windows needs retries. Use node/system/rename.ts.'
}

export default {
  plugins: ['typescript', 'unicorn', 'oxc', 'import', 'promise'],
  categories: { correctness: 'error' },
  rules: {
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'typescript/no-explicit-any': 'error',
    'typescript/no-non-null-assertion': 'error',
    'typescript/consistent-type-imports': 'error',
    'typescript/await-thenable': 'error',
    'typescript/restrict-template-expressions': 'off',
    // `void` also discards the result of an `await` or an assignment, which this rule rejects.
    'typescript/no-meaningless-void-operator': 'off',
    'import/no-cycle': ['error', { ignoreTypes: false }],
    'import/no-default-export': 'error',
    'unicorn/no-empty-file': 'error',
    'no-console': 'error',
    'no-unused-vars': 'error',
    eqeqeq: ['error', 'always', { null: 'ignore' }]
  },
  overrides: [
    ...importRules,
    {
      files: ['src/**/*.ts'],
      rules: {
        'no-restricted-globals': [
          'error',
          'Buffer',
          'process',
          'window',
          'document',
          'indexedDB',
          'self',
          'require',
          '__dirname'
        ],
        'no-restricted-properties': ['error', anySignal, {
          object: 'AbortSignal',
          property: 'timeout',
          message: 'It ignores the injected clock. Use withTimeout from src/base/async/signals.ts.'
        }]
      }
    },
    {
      files: ['node/**/*.ts'],
      rules: {
        'no-restricted-imports': ['error', { paths: [plainRename] }],
        'no-restricted-properties': ['error', anySignal]
      }
    },
    {
      files: ['node/{client,folders}/**/*.ts'],
      rules: {
        'no-restricted-imports': ['error', {
          paths: [plainRename],
          patterns: [folders(['commands'], 'Commands only read flags, ask and print. Move what is shared out of them.')]
        }]
      }
    },
    {
      files: ['web/**/*.ts', 'web/**/*.tsx'],
      rules: {
        'no-restricted-imports': ['error', {
          patterns: [{ group: ['node:*', '**/node/**', '**/test/**'], message: 'web runs only in browsers.' }]
        }],
        'no-restricted-globals': ['error', 'Buffer', 'process', 'require', '__dirname']
      }
    },
    {
      files: ['*.config.ts', 'test/e2e/support/build-pages.ts', 'test/runner/vitest-reporter.ts'],
      rules: { 'import/no-default-export': 'off' }
    },
    {
      files: ['test/e2e/support/fixtures.ts', 'test/runner/measure-file.ts'],
      rules: { 'eslint/no-empty-pattern': 'off' }
    },
    { files: ['test/**'], rules: { 'import/no-cycle': 'error' } },
    {
      files: ['test/bench/**', 'test/chaos/run.ts', 'test/runs/rewards/run.ts', 'node/bin/**'],
      rules: { 'no-console': 'off' }
    }
  ],
  ignorePatterns: ['dist', 'node_modules', 'src/**/gen']
}
