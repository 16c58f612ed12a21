import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'

/**
 * Creates an empty folder, and removes it when the test ends. Cleanup functions that the test registers later run
 * before the removal.
 */
export async function temporaryFolder (): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-test-'))
  onTestFinished(() => rm(folder, { recursive: true, force: true }))
  return folder
}
