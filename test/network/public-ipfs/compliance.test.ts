/** Runs the compliance suite of the Pinning Service API with an upload token. */
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import { startPinningService } from '../service/pinning-service.ts'

const folder = process.env['PINNING_COMPLIANCE'] ?? ''

/**
 * The suite downloads the specification, which a test host cannot reach. This module gives it the local copy, and the
 * functions of `node:util` that Node.js 23 has removed.
 */
const preload = `import { registerHooks } from 'node:module'
  import util from 'node:util'
  for (const type of ['Object', 'Number', 'Function', 'Undefined']) {
    util['is' + type] = (value) => value !== null && typeof value === type.toLowerCase()
  }
  registerHooks({ load: (url, context, next) => {
    const loaded = next(url, context)
    if (!url.endsWith('/src/utils/constants.js')) return loaded
    const path = JSON.stringify(process.cwd() + '/ipfs-pinning-service.yaml')
    return { ...loaded, source: String(loaded.source).replace(/specLocation = .*/, 'specLocation = ' + path) }
  } })`

it.runIf(has('network', 'compliance'))(`an upload token is compliant${needs('network', 'compliance')}`, async () => {
  const { internet, url, tokenOf } = await startPinningService()
  const report = await (await internet.server('customer')).host.run([
    'env',
    `--chdir=${folder}`,
    process.execPath,
    `--import=data:text/javascript,${encodeURIComponent(preload)}`,
    join(folder, 'node_modules/@ipfs-shipyard/pinning-service-compliance/dist/src/index.js'),
    '-s',
    url,
    await tokenOf('ana')
  ])
  expect(report).toContain('Summary (9/9 successful)')
})
