/**
 * npm run check:declarations: the part of the package check that covers the type declarations. It uses the
 * dependencies of this clone instead of an installation, so it takes only seconds.
 */
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { checkDeclarations, installDeclarations } from './package-declarations.ts'

await using consumer = await mkdtempDisposable(join(tmpdir(), 'pinswarm-declarations-'))
await installDeclarations(consumer.path)
await checkDeclarations(consumer.path)
