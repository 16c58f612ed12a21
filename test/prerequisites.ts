/**
 * Programs and privileges that some tests need. A test whose prerequisite is missing is skipped. If the environment
 * variable TEST_REQUIRES (a comma-separated list) names that prerequisite, the test fails instead.
 *
 * @example
 * describe.runIf(has('kubo'))(`a peer with kubo${needs('kubo')}`, () => {})
 */
import { spawnSync } from 'node:child_process'
import { existsSync, globSync, mkdtempSync, rmdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { releases } from './releases.ts'

/** Returns the path of a program on PATH, or undefined. */
export const onPath = (name: string): string | undefined =>
  (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, name)).find((path) => existsSync(path))

/** Returns the path of a Go IPFS Cluster program in GO_CLUSTER_BIN, or undefined. */
export function goProgram (
  name: 'ipfs-cluster-service' | 'ipfs-cluster-ctl' | 'ipfs-cluster-follow'
): string | undefined {
  const folder = process.env['GO_CLUSTER_BIN']
  return folder !== undefined && existsSync(join(folder, name)) ? join(folder, name) : undefined
}

/** Returns the path of Firefox: FIREFOX_PATH, or a program on PATH. Undefined if there is none. */
export function firefoxProgram (): string | undefined {
  const given = process.env['FIREFOX_PATH'] ?? ''
  if (given === '') return onPath('firefox-esr') ?? onPath('firefox')
  return existsSync(given) ? given : undefined
}

/** Returns the path of WebKitGTK's browser, which is not on PATH, or undefined. */
export const miniBrowser = (): string | undefined => globSync('/usr/{lib/*,libexec}/webkit*gtk-*/MiniBrowser')[0]

/** The folder with Debian's libraries for Arm64 programs. */
export const armLibraries = '/usr/aarch64-linux-gnu'

const installed = (...programs: readonly string[]): boolean => programs.every((name) => onPath(name) !== undefined)

/** Returns true if this user can make a temporary folder immutable. */
function canSetImmutable (): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'pinswarm-immutable-'))
  const works = ['+i', '-i'].every((flag) => spawnSync('chattr', [flag, folder]).status === 0)
  rmdirSync(folder)
  return works
}

const prerequisites = {
  kubo: {
    isMet: () => installed('ipfs'),
    remedy: 'install kubo (conda-forge packages it) and put its `ipfs` program on PATH'
  },
  go: {
    isMet: () => goProgram('ipfs-cluster-service') !== undefined && goProgram('ipfs-cluster-ctl') !== undefined,
    remedy: 'set GO_CLUSTER_BIN to the folder with ipfs-cluster-service and ipfs-cluster-ctl of Go IPFS Cluster 1.1.6'
  },
  compliance: {
    isMet: () => existsSync(join(process.env['PINNING_COMPLIANCE'] ?? '', 'ipfs-pinning-service.yaml')),
    remedy:
      "set PINNING_COMPLIANCE to a folder with the specification's ipfs-pinning-service.yaml, in which you have run `npm install --ignore-scripts @ipfs-shipyard/pinning-service-compliance`"
  },
  network: {
    isMet: () =>
      process.platform === 'linux' && process.getuid?.() === 0 && installed('ip', 'tc', 'nft')
      && spawnSync('unshare', ['--net', '--mount', 'true']).status === 0,
    remedy: 'install iproute2 and nftables, and run as root on Linux with permission to create network namespaces'
  },
  chattr: {
    isMet: canSetImmutable,
    remedy: 'install e2fsprogs, and run as root on Linux with TMPDIR on a file system that supports `chattr +i`'
  },
  firefox: {
    isMet: () => firefoxProgram() !== undefined,
    remedy: 'install Firefox (Debian packages it as firefox-esr) and put it on PATH, or set FIREFOX_PATH'
  },
  history: {
    isMet: () => spawnSync('git', ['cat-file', '-e', releases['0.6.0']], { cwd: import.meta.dirname }).status === 0,
    remedy: 'run the tests in a git clone with the full history (`git fetch --unshallow`)'
  },
  age: { isMet: () => installed('age', 'age-keygen'), remedy: 'install age (Debian packages it) and put it on PATH' },
  btrfs: {
    isMet: () => process.getuid?.() === 0 && installed('mkfs.btrfs'),
    remedy: 'install btrfs-progs, and run as root on Linux with permission to mount loop devices'
  },
  buildah: {
    isMet: () => installed('buildah', 'debootstrap'),
    remedy: 'install buildah and debootstrap (Debian packages them)'
  },
  wine: {
    isMet: () =>
      process.arch === 'x64' && installed('wine', 'wineserver')
      && /^wine-\d\d/.test(String(spawnSync('wine', ['--version']).stdout)),
    remedy: 'install Wine 10 or later (Debian 13 packages it as wine and wine64) on an x64 machine'
  },
  qemu: {
    isMet: () =>
      installed('qemu-aarch64-static')
      && ['libstdc++.so.6', 'libatomic.so.1'].every((name) => existsSync(join(armLibraries, 'lib', name))),
    remedy: "install Debian's qemu-user-static, libc6-arm64-cross, libstdc++6-arm64-cross and libatomic1-arm64-cross"
  },
  webkit: {
    isMet: () => installed('WebKitWebDriver', 'Xvfb') && miniBrowser() !== undefined,
    remedy: "install Debian's webkit2gtk-driver, glib-networking, xvfb and fonts-dejavu-core"
  },
  nginx: { isMet: () => installed('nginx'), remedy: 'install nginx and put it on PATH' },
  caddy: { isMet: () => installed('caddy'), remedy: 'install Caddy and put it on PATH' }
} as const

export type Prerequisite = keyof typeof prerequisites

const isPrerequisite = (name: string): name is Prerequisite => Object.hasOwn(prerequisites, name)

/** Returns the prerequisites that this machine provides. */
export const metPrerequisites = (): readonly Prerequisite[] =>
  Object.keys(prerequisites).filter(isPrerequisite).filter((name) => prerequisites[name].isMet())

/** Returns the prerequisites that TEST_REQUIRES lists. Throws on an unknown name. */
export const required = (): readonly Prerequisite[] =>
  (process.env['TEST_REQUIRES'] ?? '').split(',').filter((name) => name !== '').map((name) => {
    if (isPrerequisite(name)) return name
    throw new Error(`TEST_REQUIRES lists the unknown name "${name}". Use: ${Object.keys(prerequisites).join(', ')}.`)
  })

/** Describes how to provide a prerequisite. */
export const remedy = (name: Prerequisite): string => `${name}: ${prerequisites[name].remedy}`

function missing (names: readonly Prerequisite[]): readonly Prerequisite[] {
  const absent = names.filter((name) => !prerequisites[name].isMet())
  const fatal = required().filter((name) => absent.includes(name))
  if (fatal.length > 0) {
    throw new Error(['Prerequisites that TEST_REQUIRES lists are missing.', ...fatal.map(remedy)].join('\n  '))
  }
  return absent
}

/** Returns true if all of these prerequisites are met. Throws if a missing prerequisite is listed in TEST_REQUIRES. */
export const has = (...names: readonly Prerequisite[]): boolean => missing(names).length === 0

/** Returns a suffix for a test title that lists the missing prerequisites, or an empty string if all are met. */
export function needs (...names: readonly Prerequisite[]): string {
  const absent = missing(names)
  return absent.length === 0 ? '' : ` [missing: ${absent.join(', ')}]`
}

/** Returns the prerequisites that `needs` added to a title. */
export const missingIn = (title: string): readonly Prerequisite[] =>
  (/ \[missing: ([^\]]+)\]/.exec(title)?.[1] ?? '').split(', ').filter(isPrerequisite)
