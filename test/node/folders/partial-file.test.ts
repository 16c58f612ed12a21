import { existsSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { writePartialFile } from '../../../node/folders/receive/partial-file.ts'

it('has created the file when it rejects, so that the caller can remove it', async ({ signal }) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'pinswarm-partial-'))
  const options = {
    stored: undefined,
    hasWindowsModes: false,
    replaces: undefined,
    decrypt: undefined,
    onBytes: () => {},
    signal
  }
  const content = { [Symbol.asyncIterator]: () => ({ next: async () => await Promise.reject(new Error('damaged')) }) }
  for (let index = 0; index < 100; index++) {
    const path = join(folder.path, String(index))
    await expect(writePartialFile(path, content, options)).rejects.toThrow('damaged')
    expect(existsSync(path)).toBe(true)
  }
})
