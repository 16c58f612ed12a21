/** Reads the table of promises in docs/contributors/development.md. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './suites.ts'

export interface Promised {
  readonly promise: string
  /** The paths of its test files, without the suffix `.test.ts` or `.spec.ts`. */
  readonly tests: readonly string[]
  /** Glob patterns for the files and folders of the product that serve it. */
  readonly code: readonly string[]
}

export const withoutSuffix = (testFile: string): string => testFile.replace(/\.(?:test|spec)\.tsx?$/, '')

export function readPromises (): readonly Promised[] {
  const page = readFileSync(join(root, 'docs/contributors/development.md'), 'utf8')
  const [, table = ''] = /^\| Promise \| Tests \| Code \|\n.*\n((?:\|.*\n)+)/m.exec(page) ?? []
  const pathsIn = (cell = ''): readonly string[] => [...cell.matchAll(/`(.+?)`/g)].map(([, path = '']) => path)
  return table.trim().split('\n').map((row) => {
    const [, promise = '', tests, code] = row.split('|')
    return { promise: promise.trim(), tests: pathsIn(tests).map((path) => `test/${path}`), code: pathsIn(code) }
  })
}
