/**
 * Checks the version of Node.js. This module is JavaScript with old syntax and has no imports, so that it also runs on
 * the versions that it rejects, which cannot all run TypeScript.
 */

/** The oldest supported version. Node.js 26.0 lacks `frsize`, without which the free space of a disk can be wrong. */
export const requiredNode = '26.1'

export function isSupportedNode (version) {
  const [[major, minor], [neededMajor, neededMinor]] = [version, requiredNode].map((text) =>
    text.split('.').map(Number)
  )
  return (major - neededMajor || minor - neededMinor) >= 0
}

export function nodeVersionError () {
  const { execPath, versions: { node } } = process
  if (isSupportedNode(node)) return undefined
  return `pinswarm needs Node.js ${requiredNode} or later, but ${execPath} is version ${node}. `
    + 'Install the latest Node.js 26 from https://nodejs.org, and put it first on your PATH'
}

export function checkNode (advice = '') {
  const error = nodeVersionError()
  if (error === undefined) return
  // A supervisor that is still running reports a line with this prefix as the reason why its server does not start.
  process.stderr.write(`error: ${error}${advice}\n`)
  process.exit(1)
}
