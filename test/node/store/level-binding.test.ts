/** Tests how the built package selects a LevelDB binary, with mocks of the system and of the binaries. */
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { compileFunction } from 'node:vm'
import { expect, it } from 'vitest'

const root = join(import.meta.dirname, '../../..')
const realRequire = createRequire(import.meta.url)
const prebuilds = join(root, 'node_modules/classic-level/prebuilds')

interface System {
  readonly platform: string
  readonly arch: string
  readonly libc?: string
  /** The binary that node-gyp-build selects in pinswarm, below `prebuilds`. */
  readonly shipped?: string
  /** The binary that it selects in an installed classic-level. */
  readonly installed?: string
  readonly loadError?: string
}

/** Runs the module. The property `path` of the result is the binary that was loaded. */
function bindingOn ({ platform, arch, libc = 'linux', shipped, installed, loadError }: System): { path?: string } {
  const resolve = (folder: string): string => {
    const path = folder.endsWith('dist') ? shipped && join(prebuilds, shipped) : installed
    if (path === undefined) throw new Error('No native build was found')
    return path
  }
  const mocks: Readonly<Record<string, unknown>> = {
    'node-gyp-build': { resolve },
    'node:fs': { readFileSync: () => `7f00-7f01 r-xp 0 0:1 1 /lib/ld-${libc}-${arch}.so.1\n` }
  }
  const require = (path: string): unknown => {
    if (!path.endsWith('.node')) return mocks[path] ?? realRequire(path)
    if (loadError !== undefined) throw Object.assign(new Error(loadError), { code: 'ERR_DLOPEN_FAILED' })
    if (path.startsWith(prebuilds) && !existsSync(path)) throw new Error('Cannot find module')
    return { path }
  }
  const module = { exports: {} }
  const source = readFileSync(join(root, 'node/build/level-binding.cjs'), 'utf8')
  Reflect.apply(compileFunction(source, ['require', 'module', 'process']), undefined, [
    Object.assign(require, { resolve: (name: string) => `/modules/${name}` }),
    module,
    { platform, arch }
  ])
  return module.exports
}

const arm = { platform: 'linux', arch: 'arm64', shipped: 'linux-arm64/classic-level.armv8.node' }
const x64 = { platform: 'linux', arch: 'x64', shipped: 'linux-x64/classic-level.node' }
const built = '/modules/classic-level/build/Release/classic_level.node'

it.for<readonly [System, string]>([
  [arm, join(prebuilds, arm.shipped)],
  [{ ...x64, libc: 'musl' }, join(prebuilds, 'linux-x64/classic-level.musl.node')],
  [{ ...arm, libc: 'musl', installed: built }, built],
  [{ platform: 'freebsd', arch: 'x64', installed: built }, built]
])('loads the binary that fits %j', ([system, path]) => {
  expect(bindingOn(system).path).toBe(path)
})

it.for<readonly [System, RegExp]>([
  [{ platform: 'win32', arch: 'arm64' }, /for win32 on arm64\. Install the x64 version of Node\.js/],
  [{ ...arm, libc: 'musl' }, /for linux on arm64 with musl\. Use a system with glibc.*build_from_source/],
  [{ ...arm, libc: 'musl', installed: join(prebuilds, arm.shipped) }, /with musl/],
  [{ platform: 'freebsd', arch: 'x64' }, /for freebsd on x64\. Build one: .*`npm install --global classic-level/],
  [{ ...x64, loadError: 'GLIBC_2.28 not found' }, /for linux on x64 \(GLIBC_2\.28 not found\)/]
])('gives the cause and a remedy on %j, but only when LevelDB is used', ([system, message]) => {
  const binding = bindingOn(system)
  expect(() => binding.path).toThrow(message)
})
