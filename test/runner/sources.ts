/** Finds the files of the repository that a test uses, from the paths that are quoted in its code. */
import ignore from 'ignore'
import { readdirSync, readFileSync } from 'node:fs'
import { join, matchesGlob, posix } from 'node:path'

export const isCode = (file: string): boolean => /\.[cm]?[jt]sx?$/.test(file)
export const isDocument = (file: string): boolean => file.startsWith('docs/') || /^(?!test\/).*\.md$/.test(file)
export const isProduct = (file: string): boolean => /^(?:src|node|web)\//.test(file)
/** Returns true if `file` is `path`, or is in that folder. */
export const isWithin = (file: string, path: string): boolean => file === path || file.startsWith(`${path}/`)

/** Returns true if one of the patterns matches the file, or a folder above it. */
export const matches = (file: string, globs: readonly string[]): boolean =>
  globs.some((glob) => matchesGlob(file, `${glob}{,/**}`))

/** Lists the files that `.gitignore` does not exclude. It does not ask git, so that the tests also run without it. */
function listFiles (root: string): readonly string[] {
  const ignored = ignore().add(['.git', readFileSync(join(root, '.gitignore'), 'utf8')].join('\n'))
  const below = (folder: string): readonly string[] =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = folder + entry.name + (entry.isDirectory() ? '/' : '')
      return ignored.ignores(path) ? [] : entry.isDirectory() ? below(path) : entry.isFile() ? path : []
    })
  return below('').toSorted()
}

/** Matches the imports that leave no trace in the running code. The type check covers them. */
const typeImport = /^(?:import|export) type [^']*? from '[^']*'/gm
const docComment = /^ *\/\*\*.*?\*\//gms
/** Matches a string literal that may be a path, without any `?query`. */
const quotedPath = /['"`]([\w./-]+)['"`?]/g
/** Matches a quoted path that is joined to the folder of the module, or to that of the repository. */
const joinedPath = /\b(dirname|root), '([\w./-]+)'/g

export class Sources {
  /** The files that git does not ignore, relative to the repository. */
  readonly files: ReadonlySet<string>
  readonly #root: string
  /** The files and folders to which a reference can resolve. */
  readonly #targets: ReadonlySet<string>
  readonly #references = new Map<string, readonly string[]>()

  /** `formerFiles` lists deleted files, so that the remaining references to them are found. */
  constructor (root: string, formerFiles: readonly string[] = []) {
    this.#root = root
    this.files = new Set(listFiles(root))
    this.#targets = new Set([...this.files, ...formerFiles])
  }

  read (file: string): Buffer {
    return readFileSync(join(this.#root, file))
  }

  /** Returns these files and all that they refer to, directly or not. The files that `isLeaf` accepts are not opened. */
  reachedFrom (entries: Iterable<string>, isLeaf: (file: string) => boolean = () => false): ReadonlySet<string> {
    const reached = new Set(entries)
    for (const file of reached) {
      if (!isCode(file) || !this.files.has(file) || isLeaf(file)) continue
      for (const other of this.referencesOf(file)) reached.add(other)
    }
    return reached
  }

  /** Returns the files that a module imports. For code outside of the product, adds the files and folders that it names. */
  referencesOf (file: string): readonly string[] {
    const known = this.#references.get(file)
    if (known !== undefined) return known
    const text = this.read(file).toString().replaceAll(typeImport, '').replaceAll(docComment, '')
    const folder = posix.dirname(file)
    const quoted = [...text.matchAll(quotedPath)].map(([, path = '']) => path)
    const named = quoted.map((path) => posix.join(folder, path))
    if (!isProduct(file)) {
      // A helper may join such a path to the folder of the repository.
      named.push(...quoted.filter((path) => !isWithin(path, 'test')))
      for (const [, base, path = ''] of text.matchAll(joinedPath)) {
        const joined = posix.join(base === 'root' ? '.' : folder, path)
        // A folder above the module only serves to locate other paths.
        if (!isWithin(file, joined)) named.push(...[...this.#targets].filter((other) => isWithin(other, joined)))
      }
    }
    const references = named.filter((path) => this.#targets.has(path))
    this.#references.set(file, references)
    return references
  }
}
