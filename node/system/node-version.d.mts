/** The oldest supported version of Node.js, as `MAJOR.MINOR`. */
export declare const requiredNode: string
/** Returns true if pinswarm runs on this version of Node.js, such as `26.15.1`. */
export declare function isSupportedNode (version: string): boolean
/** Returns the cause and the remedy if the running Node.js is too old. */
export declare function nodeVersionError (): string | undefined
/** If the running Node.js is too old, prints an error that ends with `advice`, and exits. */
export declare function checkNode (advice?: string): void
