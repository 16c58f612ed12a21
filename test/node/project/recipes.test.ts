/** Checks that the deployment examples in the docs and the compose file are safe to copy. */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import { runStart } from '../../../node/commands/service/start-program.ts'
import { defaultPublicPort } from '../../../src/config/sections/helia.ts'
import { runInProcess } from '../commands/run-in-process.ts'

const root = join(import.meta.dirname, '../../..')
const read = async (path: string): Promise<string> => await readFile(join(root, path), 'utf8')
const compose = await read('docker/compose.yaml')

test('every documented example that exposes an API to the network sets credentials', async () => {
  const docs = (await readdir(join(root, 'docs'), { recursive: true })).filter((name) => name.endsWith('.md')).map((
    name
  ) => `docs/${name}`)
  const blocks = (await Promise.all(['README.md', ...docs].map(read))).flatMap((page) =>
    page.match(/```[^]*?```/g) ?? []
  )
  const opening = [compose, ...blocks].filter((text) =>
    /http_?listen_?multiaddress\W+ip[46]\/(?!127\.|::1\/)/i.test(text)
  )
  expect(opening.length).toBeGreaterThan(2)
  expect(opening.filter((text) => !/basic_?auth_?credentials/i.test(text))).toEqual([])
  for (const program of [runStart, runService]) {
    expect((await runInProcess(program, ['invite', '--help'])).stdout).not.toContain('http_listen_multiaddress')
  }
})

test('one service of the compose file builds the image, and the others do not pull it', () => {
  const [shared = '', ...services] = compose.split(/^ {2}\w+:\n {4}<<: \*member$/m)
  expect([shared, ...services].map((text) => /^ +build:/m.test(text))).toEqual([false, true, false, false])
  expect(shared).toContain('pull_policy: never')
})

test.each([['gateway', 8090], ['public-ipfs', defaultPublicPort]])(
  'only compose.%s.yaml publishes port %i, and its variables exist',
  async (name, port) => {
    const [addition, reference] = [
      await read(`docker/compose.${name}.yaml`),
      await read('docs/reference/configuration.md')
    ]
    expect([compose, addition].map((text) => text.includes(`${port}:${port}`))).toEqual([false, true])
    expect(await read('Dockerfile')).toMatch(new RegExp(`^EXPOSE .*${port}`, 'm'))
    expect(addition.match(/CLUSTER_\w+/g)?.filter((variable) => !reference.includes(`\`${variable}\``))).toEqual([])
  }
)
