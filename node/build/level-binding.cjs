/**
 * Replaces classic-level/binding.js in the built package, and loads one of the LevelDB binaries that pinswarm ships for
 * common platforms. Depending on classic-level instead would require an install script, which npm, pnpm and yarn block
 * or prompt about.
 */
const { join } = require('node:path')
const load = require('node-gyp-build')

function binding () {
  try {
    return load(join(require.resolve('pinswarm/package.json'), '../dist'))
  } catch (cause) {
    try {
      return require('classic-level/binding.js')
    } catch (error) {
      if (error.code !== 'MODULE_NOT_FOUND') throw error
      throw new Error('no LevelDB binary for this platform. Run `npm install classic-level@3` to build one', { cause })
    }
  }
}

module.exports = binding()
