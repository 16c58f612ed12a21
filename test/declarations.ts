/**
 * npm run check:declarations: the part of the package check that covers the type declarations. It uses the
 * dependencies of this clone instead of an installation, so it takes only seconds.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { checkDeclarations, installDeclarations } from './package-declarations.ts'

const consumer = await mkdtemp(join(tmpdir(), 'pinswarm-declarations-'))
try {
  await installDeclarations(consumer)
  await checkDeclarations(consumer)
} finally {
  await rm(consumer, { recursive: true, force: true })
}
