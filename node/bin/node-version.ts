import { preventExitDeadlock } from './exit-deadlock.ts'

/**
 * Exits with a clear message if the Node.js version is too old, and applies the workarounds that the version needs. This
 * module imports nothing that old versions lack, so the check can run on them.
 */
export function checkNode (versions: { readonly node: string } = process.versions): void {
  const [major = 0, minor = 0] = versions.node.split('.').map(Number)
  preventExitDeadlock()
  if (major > 22 || (major === 22 && minor >= 19)) return
  process.stderr.write(
    `This program requires Node 22.19 or newer, but is running on Node ${versions.node}. See https://nodejs.org.\n`
  )
  process.exit(1)
}
