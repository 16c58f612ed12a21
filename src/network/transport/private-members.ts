/** Checks the private library properties that pinswarm depends on. The peer refuses to start if one is missing. */

/** Library versions known to have these properties. A test checks that they match package.json. */
export const testedVersions = {
  '@libp2p/circuit-relay-v2': '4.2.22',
  '@libp2p/gossipsub': '17.2.9',
  '@libp2p/tcp': '11.0.37',
  '@libp2p/webrtc': '8.0.6',
  '@libp2p/websockets': '10.1.31',
  '@libp2p/yamux': '8.0.16',
  libp2p: '3.6.2'
} as const

/**
 * Returns true if the object has a property path such as `mcache.msgs`. A property exists if `in` finds it or if
 * reading it gives a value. Both checks are needed, because some properties have no value yet, and `in` does not find
 * libp2p's components.
 */
const has = (owner: unknown, [name = '', ...rest]: readonly string[]): boolean =>
  typeof owner === 'object' && owner !== null && (name in owner || Reflect.get(owner, name) !== undefined)
  && (rest.length === 0 || has(Reflect.get(owner, name), rest))

/** Throws if the library object lacks any of the given properties. */
export function needMembers (library: keyof typeof testedVersions, owner: object, paths: readonly string[]): void {
  const missing = paths.filter((path) => !has(owner, path.split('.')))
  if (missing.length > 0) {
    throw new Error(
      `${library} is missing ${missing.join(', ')}, which pinswarm requires. Use version ${
        testedVersions[library]
      }: in a clone of pinswarm, run npm ci to install it`
    )
  }
}
