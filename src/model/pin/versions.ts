/** Recognizes the pins that store the versions of names, for the modules on which `src/content/versions` depends. */

/** The pin of each version is named with this prefix, followed by the name. */
export const versionPrefix = 'pinswarm/names/'

/** Tests only the pin's name. A version whose record was erased still shares its blocks with the others. */
export const belongsToName = ({ name }: { readonly name: string }): boolean => name.startsWith(versionPrefix)

/** Versions of a name that were removed within this many ms of each other count as one removal. */
export const sameRemoval = 10_000
