/** The boolean spellings that Go accepts in queries and flags. */
const truths = new Map([
  ...['1', 't', 'T', 'TRUE', 'true', 'True'].map((text) => [text, true] as const),
  ...['0', 'f', 'F', 'FALSE', 'false', 'False'].map((text) => [text, false] as const)
])

/** Parses like Go's ParseBool. Returns undefined for invalid input. */
export const parseBool = (text: string): boolean | undefined => truths.get(text)
