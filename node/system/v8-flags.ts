/** Filters out the flags that this V8 does not know, because Node.js would not start with them. */

/** The version of V8 in Node.js 26, which accepts all flags that pinswarm passes. */
const testedV8 = '14.6.'

function canStartWith (node: string, flags: readonly string[]): boolean {
  // This module loads with every command, and most of them start no process.
  const { spawnSync } = process.getBuiltinModule('node:child_process')
  // In an Electron app, `process.execPath` would otherwise start the app again.
  const env = { ...process.env, NODE_OPTIONS: '', ELECTRON_RUN_AS_NODE: '1' }
  return spawnSync(node, [...flags, '--eval', '0'], { env, stdio: 'ignore', windowsHide: true }).status
    === 0
}

/** Returns the flags that `node` accepts. For another Node.js, or an untested version of V8, it starts a process to find out. */
export function acceptedFlags (
  flags: readonly string[],
  v8 = process.versions.v8,
  node = process.execPath
): readonly string[] {
  if ((node === process.execPath && v8.startsWith(testedV8)) || canStartWith(node, flags)) return flags
  return flags.reduce<string[]>((kept, flag) => canStartWith(node, [...kept, flag]) ? [...kept, flag] : kept, [])
}
