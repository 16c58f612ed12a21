/** The pinswarm version, and the IPFS Cluster version that it is compatible with. */

/** The Go IPFS Cluster version whose wire format, API and files this peer implements. */
export const referenceVersion = '1.1.6'
/** The pinswarm version. A test checks that it matches package.json. */
export const ownVersion = '0.7.0'
/** The version that the command-line programs and `/version` report. */
export const version = `${referenceVersion}+pinswarm.${ownVersion}`
/**
 * Returns true if a peer's reported version is a pinswarm version. Do not infer a peer's features from the version
 * number, because release 0.3.0 reports itself as 0.2.0.
 */
export const isOwnVersion = (reported: string): boolean => reported.includes('+pinswarm.')
