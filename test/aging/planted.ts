/**
 * Preloaded into the daemons as `planted.ts?NAME`. They then run from the sources, with a mistake that an aging run
 * must detect.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

const mistakes = {
  leak: {
    file: 'src/features/editing/pin-editor.ts',
    right: 'await removals.expire(clock.now() - ahead)',
    wrong: 'await removals.expire(0)'
  },
  remedy: {
    file: 'src/features/alerts/server-problems.ts',
    right: 'pinswarm settings set storage-limit=SIZE',
    wrong: 'pinswarm recover'
  }
}

const { file, right, wrong } = mistakes[new URL(import.meta.url).search.slice(1) as keyof typeof mistakes]
const urlOf = (path: string): string => new URL(`../../${path}`, import.meta.url).href
const source = readFileSync(new URL(urlOf(file)), 'utf8')
assert(source.includes(right), `${file} no longer contains ${right}`)

// Only the daemon is started without arguments.
if (process.argv.length === 2) {
  registerHooks({
    resolve: (specifier, context, next) =>
      next(specifier.endsWith('dist/bin/pinswarm.js') ? urlOf('node/bin/pinswarm.ts') : specifier, context),
    load: (url, context, next) => ({
      ...next(url, context),
      ...url === urlOf(file) && { source: source.replace(right, wrong) }
    })
  })
}
