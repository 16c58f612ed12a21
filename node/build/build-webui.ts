/** Builds the dashboard into dist/webui if it is missing or out of date. Runs before `npm start` in a clone. */
import { join } from 'node:path'
import { isCurrent, recordBuild } from './up-to-date.ts'

if (!isCurrent(['dashboard'])) {
  process.stderr.write('Building the dashboard…\n')
  const { build } = await import('vite')
  const configFile = join(import.meta.dirname, '../../vite.config.ts')
  await recordBuild(['dashboard'], async () => await build({ configFile, logLevel: 'error' }))
}
