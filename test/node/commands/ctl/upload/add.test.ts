/**
 * Tests that `ipfs-cluster-ctl add` never drops input silently: it either adds everything or reports which input
 * failed.
 */
import { execFileSync } from 'node:child_process'
import { appendFileSync, rmSync } from 'node:fs'
import { link, mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { entriesAt } from '../../../../../node/folders/disk/files.ts'
import { createApi } from '../../../../../src/api/api.ts'
import type { Peer } from '../../../../../src/cluster/peer.ts'
import { collect } from '../../../../contract/values.ts'
import { runningCluster } from '../../../../src/cluster/test-cluster.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { runCtlAt } from '../peer.ts'

let folder = ''
let host = ''
let peer: Peer
/** Called when the server starts receiving an upload. */
let onUpload = (): void => {}

beforeEach(async () => {
  folder = await temporaryFolder()
  peer = (await runningCluster(1)).at(0).peer
  onUpload = () => {}
  const api = createApi(peer)
  host = (await serveApi({
    close: () => {},
    fetch: async (request) => {
      if (request.url.includes('/add?')) onUpload()
      return await api.fetch(request)
    }
  })).host
})

const add = (...args: readonly string[]) => runCtlAt(host, ['add', ...args])

/** Writes files and returns their paths. */
async function files (contents: Readonly<Record<string, string>>): Promise<readonly string[]> {
  return await Promise.all(
    Object.entries(contents).map(async ([name, content]) => {
      const path = join(folder, name)
      await mkdir(join(path, '..'), { recursive: true })
      await writeFile(path, content)
      return path
    })
  )
}

describe('inputs with the same name', () => {
  test('are rejected before uploading, with both paths in the error', async () => {
    const paths = await files({ 'a/x.txt': 'one', 'b/x.txt': 'two', 'a/d/1': '1', 'b/d/2': '2' })
    onUpload = () => {
      throw new Error('unexpected upload')
    }
    const [one = '', other = ''] = paths
    const folders = [join(folder, 'a/d'), join(folder, 'b/d')] as const
    for (const [first, second] of [[one, other], folders, [one, 'http://127.0.0.1:1/x.txt']] as const) {
      const { code, error } = await add('-r', first, second)
      expect([code, error]).toEqual([1, expect.stringContaining(`${first} and ${second} are both named `)])
    }
  })

  test('are added once if they are identical', async () => {
    const [one = '', copy = '', linked = ''] = await files({ 'a/x.txt': 'same', 'b/x.txt': 'same' })
    expect(linked).toBe('')
    await mkdir(join(folder, 'c'))
    await link(one, join(folder, 'c/x.txt'))
    const { code, out } = await add(one, one, copy, join(folder, 'c/x.txt'), `${folder}/a/../a/x.txt`)
    expect([code, out.trim().split('\n').length]).toEqual([0, 2])
    expect(await collect(peer.pins())).toHaveLength(1)
  })
})

test.runIf(process.platform === 'linux')(
  'preserves the bytes of non-UTF-8 names, both inside a folder and as arguments',
  async () => {
    execFileSync('sh', [
      '-c',
      'echo x > "$1/$(printf \'Z\\374rich.txt\')"; mkdir "$1/$(printf \'d\\344\')"; ln -s "$(printf \'Z\\374rich.txt\')" "$1/link"',
      'sh',
      folder
    ])
    // The expected output matches that of `ipfs add`.
    expect(await add('-r', folder)).toMatchObject({
      code: 0,
      out: expect.stringMatching(/added \w+ .*\/Z\ufffdrich\.txt\n/) as string
    })
    // When a shell expands `*.txt` to this file, Node.js replaces the invalid byte in the argument with U+FFFD. The
    // command must still find the file.
    expect(await add(join(folder, 'Z\ufffdrich.txt'))).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^added \w+ Z\ufffdrich\.txt\n$/) as string
    })
    execFileSync('sh', ['-c', 'echo y > "$1/$(printf \'Z\\344rich.txt\')"', 'sh', folder])
    expect(await add(join(folder, 'Z\ufffdrich.txt'))).toMatchObject({
      code: 1,
      error: expect.stringContaining('2 files in') as string
    })
  }
)

describe('files that change during an upload', () => {
  test('are reported as removed or changed', async () => {
    await files({ 'd/1': 'one', 'd/2': 'two', 'd/3/a': 'three', 'd/large': 'x'.repeat(2_000_000), 'd/z': 'z' })
    const reports: string[] = []
    const names: string[] = []
    for await (const entry of entriesAt(join(folder, 'd'), 'd', {
      includes: () => true,
      onModified: ({ relative }, what) => reports.push(`${relative} ${what}`)
    })) {
      names.push(entry.path)
      for (const path of entry.path === 'd/1' ? ['d/2', 'd/3'] : []) rmSync(join(folder, path), { recursive: true })
      if (entry.path !== 'd/large' || entry.kind !== 'file') continue
      appendFileSync(join(folder, 'd/large'), 'more')
      for await (const _ of entry.content as AsyncIterable<Uint8Array>);
    }
    expect(names).toEqual(['d', 'd/1', 'd/large', 'd/z'])
    expect(reports).toEqual(['2 removed', '3 removed', 'large changed'])
  })

  test('are reported after the other files have been added', async () => {
    await files({ 'd/b': 'two', 'd/c': 'three' })
    // Make the first file larger than the socket buffers, so that the other files are read after the upload has
    // started.
    await writeFile(join(folder, 'd/a'), new Uint8Array(30_000_000))
    await symlink('nowhere', join(folder, 'd/dangling'))
    const store = peer.add.bind(peer)
    vi.spyOn(peer, 'add').mockImplementation((entries, ...rest) =>
      store(
        (async function* () {
          for await (const entry of entries) {
            if (entry.path === 'd/a') {
              rmSync(join(folder, 'd/b'))
              appendFileSync(join(folder, 'd/a'), 'more')
            }
            yield entry
          }
        })(),
        ...rest
      )
    )
    const { code, out, error } = await add('-r', join(folder, 'd'))
    expect(out.match(/ d(?:\/\w+)?\n/g)).toEqual([' d/a\n', ' d/c\n', ' d/dangling\n', ' d\n'])
    expect([code, error]).toEqual([
      1,
      `error : the added content may be inconsistent: ${folder}/d/a was changed, ${folder}/d/b was removed while being read\n`
    ])
    expect(await collect(peer.pins())).toHaveLength(1)
  })

  test('cause an error if they are given as arguments but do not exist', async () => {
    expect(await add(join(folder, 'none'))).toMatchObject({
      code: 1,
      error: expect.stringContaining('none: no such file or directory') as string
    })
  })
})

test('adds a folder of 20,000 files', { timeout: 120_000 }, async () => {
  await mkdir(join(folder, 'many'))
  for (let number = 0; number < 20_000; number += 500) {
    await Promise.all(Array.from({ length: 500 }, async (_, index) => {
      await writeFile(join(folder, 'many', `f${number + index}`), `file ${number + index}`)
    }))
  }
  const { code, out } = await add('-r', '-Q', join(folder, 'many'))
  expect([code, out.trim().split('\n').length], out).toEqual([0, 1])
})

test('sends the size of a folder, and prints "added" only if it is stored', async () => {
  await files({ 'd/a': 'one', 'd/e/b': 'three' })
  const adding = vi.spyOn(peer, 'add')
  vi.spyOn(peer.consensus.log, 'put').mockRejectedValue(new Error('no space left'))
  const { code, out } = await add('-r', join(folder, 'd'))
  expect(adding.mock.calls[0]?.[1].size).toBe(8)
  expect(code).not.toBe(0)
  expect(out).toContain('no space left')
  expect(out).not.toContain('added')
})
