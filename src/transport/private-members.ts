/** Private members of libraries that are used here. If one is missing, a peer does not start. */

/** The versions that have them; the same as in package.json (a test compares them). */
export const testedVersions = {
  '@libp2p/circuit-relay-v2': '4.2.13',
  '@libp2p/gossipsub': '17.2.2',
  '@libp2p/webrtc': '6.0.33',
  '@libp2p/yamux': '8.0.3',
  libp2p: '3.5.2'
} as const

/** `mcache.msgs` is a member of a member. One may have no value yet; the components of a node only give theirs. */
const has = (owner: unknown, [name = '', ...rest]: readonly string[]): boolean =>
  typeof owner === 'object' && owner !== null && (name in owner || Reflect.get(owner, name) !== undefined)
  && (rest.length === 0 || has(Reflect.get(owner, name), rest))

/** Throws where the library's object lacks one of them. */
export function needMembers (library: keyof typeof testedVersions, owner: object, paths: readonly string[]): void {
  const missing = paths.filter((path) => !has(owner, path.split('.')))
  if (missing.length > 0) {
    throw new Error(
      `${library} has no ${missing.join(', ')}, which this peer needs. Version ${
        testedVersions[library]
      } does: in a clone of pinswarm, npm ci installs it`
    )
  }
}
