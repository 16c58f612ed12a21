/** Tests that the built programs reach their version check on an old Node.js. */
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { programPath } from '../../processes.ts'

/** Returns the names that a module and its static imports take from Node.js. A missing one is a SyntaxError. */
async function builtinImports (path: string, seen = new Set<string>()): Promise<readonly string[]> {
  if (seen.has(path)) return []
  seen.add(path)
  const found: string[] = []
  const imports = (await readFile(path, 'utf8')).matchAll(
    /\bimport\b\s*(?:[\w$]+\s*,?\s*)?(?:\{([^}]*)\})?\s*(?:from\s*)?["']([^"']+)["']/g
  )
  for (const [, names = '', source = ''] of imports) {
    if (source.startsWith('.')) found.push(...await builtinImports(join(dirname(path), source), seen))
    else found.push(...names.match(/(?<=^|,)\s*\w+/g)?.map((name) => name.trim()) ?? [])
  }
  return found
}

/** Extend this list only with names that Node.js 18 has. Use the default export of a module for newer ones. */
const inNode18 = [
  'createRequire',
  'dirname',
  'existsSync',
  'extname',
  'join',
  'pathToFileURL',
  'readFileSync',
  'setFlagsFromString'
]

test.each(['pinswarm', 'ipfs-cluster-service', 'ipfs-cluster-ctl', 'ipfs-cluster-follow'])(
  '%s imports nothing that Node.js 18 lacks before it checks the version',
  async (program) => {
    const imported = await builtinImports(programPath(program))
    expect(imported).toContain('readFileSync')
    expect(imported.filter((name) => !inNode18.includes(name))).toEqual([])
  }
)
