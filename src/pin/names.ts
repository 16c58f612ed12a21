/** Compares names of pins as people read them. A Mac writes "Zürich" with other code points than other systems do. */

const plain = /^[\0-\x7f]*$/

/** A name in each of the ways in which systems write it; names of plain letters have one. */
export const spellings = (name: string): readonly string[] =>
  plain.test(name) ? [name] : [...new Set([name, name.normalize('NFC'), name.normalize('NFD')])]

/** Without accents: for searching, where a hit too many does no harm. */
export const unaccented = (text: string): string =>
  plain.test(text) ? text : text.normalize('NFD').replaceAll(/\p{M}+/gu, '')
/** Without accents and capitals. */
export const folded = (text: string): string => unaccented(text).toLowerCase()
