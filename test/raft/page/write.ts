/** `npm run raft:page`: writes the Raft simulator page to docs/raft-simulator.html. */
import { writeFile } from 'node:fs/promises'
import { buildPage, pagePath } from './build.ts'

await writeFile(pagePath, await buildPage())
