/** Booleans as Go reads them in queries and flags. */
const truths = new Map([
  ...['1', 't', 'T', 'TRUE', 'true', 'True'].map((text) => [text, true] as const),
  ...['0', 'f', 'F', 'FALSE', 'false', 'False'].map((text) => [text, false] as const)
])

/** As Go's ParseBool; undefined for what is none. */
export const parseBool = (text: string): boolean | undefined => truths.get(text)
