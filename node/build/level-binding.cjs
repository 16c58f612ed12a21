/**
 * LevelDB's binary in the built package, in the place of classic-level/binding.js. The binaries for all common machines come with the package: one
 * that had to be installed beside it would have an install script, which npm, pnpm and yarn stop or ask about.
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
      throw new Error('pinswarm has no LevelDB for this machine: `npm install classic-level@3` builds it', { cause })
    }
  }
}

module.exports = binding()
