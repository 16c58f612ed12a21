/**
 * Recognizes the pins that store a version of a published name. This file is outside `src/content/versions` so that the
 * modules which that folder imports can use it without an import cycle.
 */

/** The prefix that marks a pin as a version of a name. The pin's `name` field is `<prefix><name>`. */
export const versionPrefix = 'pinswarm/names/'
/** The key of the pin metadata entry that holds a copy of the version's record. */
export const recordKey = 'pinswarm.record'
/**
 * The key of the entry that names the machine or token that wrote a version. It is not in the record, because a guessed
 * name could be checked against the CID of the version, which outsiders may know.
 */
export const writerKey = 'pinswarm.writer'

/**
 * Returns true if the pin stores a version of a published name. The test uses only the pin's `name` field, and ignores
 * the version record in the pin's metadata. A pin whose record was erased must still count, because it still shares
 * blocks with the other versions.
 */
export const belongsToName = ({ name }: { readonly name: string }): boolean => name.startsWith(versionPrefix)

/** Versions of a name that were removed within this many ms of each other count as one removal. */
export const sameRemoval = 10_000

/** Returns the name of a pin as users know it. That of a version is the published name. */
export const withoutVersionPrefix = (pinName: string): string =>
  pinName.startsWith(versionPrefix) ? pinName.slice(versionPrefix.length) : pinName
