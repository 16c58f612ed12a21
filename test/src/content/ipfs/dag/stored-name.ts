/** Generates names that UnixFS can store, and that many file systems reject or confuse. */
import * as fc from 'fast-check'

const pieces = [
  ...'aA. _:\\?*"<>|\n\x7f\u202e\u00fc'.split(''),
  '😀',
  '..',
  'u\u0308',
  '\udcfc',
  'aux',
  'COM¹',
  '.txt',
  'é'.repeat(150)
]

export const storedName = fc.oneof(
  fc.constantFrom('a', 'A', 'a.', '\u00fc', 'u\u0308', '..\\..\\a', 'C:a'),
  fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 4 }).map((each) => each.join(''))
).filter((name) => name !== '.' && name !== '..')
