/**
 * Decides whether a build output is up to date, by a hash of the sources. A comparison of modification times would fail
 * if a file is deleted, an older file is restored, or the clock is wrong.
 */
import { createHash } from 'node:crypto'
import { existsSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const root = join(import.meta.dirname, '../..')
const sources = ['{src,node,web}/**', 'package.json', 'package-lock.json', 'tsconfig*.json', 'vite.config.ts']

/** For each output, the file that holds the hash of the sources that it was built from. */
const stamps = { code: join(root, 'dist/.code-sources'), dashboard: join(root, 'dist/.dashboard-sources') }
export type Output = keyof typeof stamps
export const wholePackage: readonly Output[] = ['code', 'dashboard']

function hashSources (): string {
  const hash = createHash('sha256')
  for (const name of globSync(sources, { cwd: root }).toSorted()) {
    const path = join(root, name)
    if (statSync(path).isFile()) hash.update(`${name}\0`).update(readFileSync(path))
  }
  return hash.digest('hex')
}

/** Returns true if these outputs were built from the current sources. */
export function isCurrent (outputs: readonly Output[]): boolean {
  const hash = hashSources()
  return outputs.every((output) => existsSync(stamps[output]) && readFileSync(stamps[output], 'utf8') === hash)
}

/** Runs a build, and then saves the hash that the sources had when it started. An interrupted build leaves no hash. */
export async function recordBuild (outputs: readonly Output[], build: () => Promise<unknown>): Promise<void> {
  const hash = hashSources()
  for (const output of outputs) rmSync(stamps[output], { force: true })
  await build()
  for (const output of outputs) writeFileSync(stamps[output], hash)
}
