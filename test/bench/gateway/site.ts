/** The website that the gateway row serves. */
import { randomBytes, randomInt } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { TestFile } from '../content/client.ts'

export const siteHost = 'site.example.com'
export const videoPath = 'video.mp4'

export interface SiteSize {
  /** The number of small files. */
  readonly files: number
  readonly videoMebibytes: number
}

export interface SiteFile {
  readonly path: string
  /** The bytes as a Latin-1 string, which is how `Connection` returns bodies. */
  readonly content: string
}

const words = Array.from({ length: 2000 }, () => randomBytes(randomInt(2, 7)).toString('base64url').toLowerCase())

/** Returns text that gzip reduces to about a third, like that of real pages. */
function text (size: number): Buffer {
  let result = ''
  while (result.length < size) result += `${words[Math.floor(words.length ** Math.random()) - 1]} `
  return Buffer.from(result.slice(0, size))
}

const fileTypes = [
  { folder: 'docs', extension: 'html', generate: text },
  { folder: 'blog/posts', extension: 'html', generate: text },
  { folder: 'assets/scripts', extension: 'js', generate: text },
  { folder: 'assets/styles', extension: 'css', generate: text },
  { folder: 'images', extension: 'webp', generate: (size: number) => randomBytes(size) }
] as const

/** Spreads the sizes from 1 to 40 kB on a logarithmic scale. Any run of files has a mean size of about 10 kB. */
const sizeOf = (index: number): number => Math.round(1000 * 40 ** (index * Math.SQRT2 % 1))

/** Writes the site unless an earlier round has done so, and returns its small files. */
export async function siteIn (root: string, { files, videoMebibytes }: SiteSize): Promise<readonly SiteFile[]> {
  const isNew = !existsSync(root)
  const all: SiteFile[] = []
  for (let index = 0; index < files; index++) {
    const { folder, extension, generate } = fileTypes[index % fileTypes.length] ?? fileTypes[0]
    const path = `${folder}/file-${index}.${extension}`
    if (isNew) {
      await mkdir(dirname(join(root, path)), { recursive: true })
      await writeFile(join(root, path), generate(sizeOf(index)))
    }
    all.push({ path, content: await readFile(join(root, path), 'latin1') })
  }
  if (isNew) await writeFile(join(root, videoPath), new TestFile(videoMebibytes).chunks(), { flush: true })
  return all
}
