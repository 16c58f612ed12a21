/**
 * Recognizes the pins that store the versions of names. It is separate from `src/content/versions` so that the modules
 * on which that folder depends can also import it.
 */

/** The prefix that marks a pin as a version of a name. The pin's `name` field is `<prefix><name>`. */
export const versionPrefix = 'pinswarm/names/'

/**
 * Returns true if the pin stores a version of a name. Only the pin's `name` field is tested, not the version record in
 * its metadata, because a version whose record was erased still shares its blocks with the other versions.
 */
export const belongsToName = ({ name }: { readonly name: string }): boolean => name.startsWith(versionPrefix)

/** Versions of a name that were removed within this many ms of each other count as one removal. */
export const sameRemoval = 10_000
