/** Recognizes the pins that store the versions of names, for the modules on which `src/content/versions` depends. */

/** The pin of each version is named with this prefix, followed by the name. */
export const versionPrefix = 'pinswarm/names/'

/**
 * Returns true if the pin stores a version of a name. Only the pin's name is tested, because a version whose record was
 * erased still shares its blocks with the other versions.
 */
export const belongsToName = ({ name }: { readonly name: string }): boolean => name.startsWith(versionPrefix)

/** Versions of a name that were removed within this many ms of each other count as one removal. */
export const sameRemoval = 10_000
