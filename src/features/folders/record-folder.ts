/** Recognizes `.pinswarm`, which is neither stored nor downloaded. */

/** The folder in which a folder keeps its records and its trash. */
export const recordFolder = '.pinswarm'

/**
 * Returns true if some file system takes a name for `.pinswarm`. They ignore case, final dots and spaces, invisible
 * characters, or the name of a stream, and Windows also has short names.
 */
export const isRecordFolder = (name: string): boolean =>
  !/^[\w-][^~]*$/.test(name)
  && /^(?:\.pinswarm|pinswa~\d+)[. ]*(?::.*)?$/isu.test(name.normalize('NFKC').replaceAll(/\p{Cf}/gu, '').toUpperCase())
