/**
 * Replaces classic-level/binding.js in the built package, and loads one of the LevelDB binaries that pinswarm ships for
 * common platforms. Depending on classic-level instead would require an install script, which npm, pnpm and yarn block
 * or prompt about.
 */
const { readFileSync } = require('node:fs')
const { basename, dirname, join } = require('node:path')
const { resolve } = require('node-gyp-build')

/** Returns true if this process uses the C library musl. node-gyp-build recognizes only Alpine. */
function usesMusl () {
  try {
    return readFileSync('/proc/self/maps', 'latin1').includes('/ld-musl-')
  } catch {
    return false
  }
}

const isMusl = process.platform === 'linux' && usesMusl()

/** Loads the binary of a package. node-gyp-build would fall back to a glibc binary on musl, where it is not safe. */
function load (folder) {
  const path = resolve(folder)
  const isPrebuilt = basename(dirname(dirname(path))) === 'prebuilds'
  return require(isMusl && isPrebuilt ? join(dirname(path), 'classic-level.musl.node') : path)
}

function remedy () {
  if (process.platform === 'win32' && process.arch === 'arm64') {
    return 'Install the x64 version of Node.js, which Windows 11 runs on Arm too, and then install pinswarm again'
  }
  const start = isMusl ? 'Use a system with glibc, such as Debian, or build one' : 'Build one'
  // Without the variable, the installation would accept its glibc binary.
  const command = `${isMusl ? 'npm_config_build_from_source=true ' : ''}npm install --global classic-level@3.0.0`
  return `${start}: install Python, make and a C++ compiler, and run \`${command}\`. `
    + 'Omit --global if pinswarm is a dependency of a project'
}

function binding () {
  try {
    return load(join(require.resolve('pinswarm/package.json'), '../dist'))
  } catch (cause) {
    try {
      return load(dirname(require.resolve('classic-level/binding.js')))
    } catch {
      const system = `${process.platform} on ${process.arch}${isMusl ? ' with musl' : ''}`
      // The binary may also exist but fail to load, for example because a system library is too old.
      const detail = cause.code === 'ERR_DLOPEN_FAILED' ? ` (${cause.message.trim()})` : ''
      const message = `a server needs LevelDB, and pinswarm has no usable binary of it for ${system}${detail}. ${remedy()}`
      // Fail only when a database is opened, so that all other commands and exports work.
      return new Proxy({}, {
        get: () => {
          throw new Error(message, { cause })
        }
      })
    }
  }
}

module.exports = binding()
