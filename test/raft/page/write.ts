/** npm run raft:page */
import { writeFile } from 'node:fs/promises'
import { buildPage, pagePath } from './build.ts'

await writeFile(pagePath, await buildPage())
