/**
 * Checks the table in test/src/config/empty-variables.ts against the Go implementation's handling of empty environment
 * variables.
 */
import { spawn } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createIdentity, saveIdentity } from '../../../node/folder/identity.ts'
import type { Json, JsonObject } from '../../../src/config/json.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { goProgram, needs } from '../../prerequisites.ts'
import { end } from '../../processes.ts'
import { emptied, kept, refused, unusual } from '../../src/config/empty-variables.ts'

const program = goProgram('ipfs-cluster-service')

async function folderWith (document: JsonObject): Promise<string> {
  const folder = await temporaryFolder()
  await saveIdentity(join(folder, 'identity.json'), await createIdentity())
  await writeFile(join(folder, 'service.json'), JSON.stringify(document))
  return folder
}

/** Runs the Go ipfs-cluster-service and returns its stderr, as soon as `isEnough` returns true or the process exits. */
async function outputUntil (
  folder: string,
  args: readonly string[],
  variables: readonly string[],
  isEnough: (text: string) => boolean
): Promise<string> {
  const child = spawn(program ?? '', args, {
    env: {
      HOME: folder,
      IPFS_CLUSTER_PATH: folder,
      ...Object.fromEntries(variables.map((variable) => [variable, '']))
    },
    stdio: ['ignore', 'ignore', 'pipe']
  })
  let text = ''
  for await (const chunk of child.stderr) if (isEnough(text += String(chunk))) break
  await end(child)
  return text
}

const leaves = (value: Json, path: readonly string[] = []): ReadonlyArray<readonly [string, Json]> =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && path.length < 3
    ? Object.entries(value).flatMap(([key, inner]) => leaves(inner as Json, [...path, key]))
    : [[path.join('.'), value]]

test.skipIf(program === undefined)(`Go handles empty environment variables as expected${needs('go')}`, {
  timeout: 120_000
}, async () => {
  const folder = await folderWith(unusual)
  for (const variable of [...refused, 'CLUSTER_ID', 'CLUSTER_PRIVATEKEY']) {
    const output = await outputUntil(
      folder,
      ['state', 'export', '-f', join(folder, 'pins.json')],
      [variable],
      () => false
    )
    expect(output, variable).toContain('error loading configurations: ')
  }
  const complete = /\tConfiguration:\n(\{\n[^]*?\n\})\n/
  const log = await outputUntil(
    folder,
    ['--debug', 'daemon'],
    [...kept, ...Object.keys(emptied)],
    (text) => complete.test(text)
  )
  const output = new Map(leaves(JSON.parse(complete.exec(log)?.[1] ?? 'null') as Json))
  const expected = new Map([...leaves(unusual), ...Object.values(emptied)])
  for (const [key, value] of expected) {
    if (output.get(key) !== 'XXX_hidden_XXX') expect([key, output.get(key)]).toEqual([key, value])
  }
})
