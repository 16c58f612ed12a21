/** Plants faults in the published type declarations, and expects their check to find them. */
import { appendFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { checkDeclarations, installDeclarations } from '../../package-declarations.ts'
import { temporaryFolder } from '../temporary-folder.ts'

test.for(
  [
    ['a removed member', "export type Planted = Pick<ClusterClient, 'internal'>", /have errors:\n\S+client\.d\.ts/],
    ['a bundled package', "export type { Libp2p } from 'libp2p'", /not installed: libp2p, in \S+client\.d\.ts/]
  ] as const
)('a declaration that names %s fails the check', async ([, planted, error]) => {
  const consumer = await temporaryFolder()
  await installDeclarations(consumer)
  await appendFile(join(consumer, 'node_modules/pinswarm/dist/types/src/api/client.d.ts'), `${planted}\n`)
  await expect(checkDeclarations(consumer)).rejects.toThrow(error)
})
