/** JSON with the same escapes as Go's encoder, so that pinswarm and Go peers produce identical bytes. */

const escapes: Readonly<Record<string, string>> = {
  '<': '\\u003c',
  '>': '\\u003e',
  '&': '\\u0026',
  '\u2028': '\\u2028',
  '\u2029': '\\u2029'
}
const special = /[<>&\u2028\u2029]/

/** Like `JSON.stringify`, but escapes `<`, `>`, `&`, U+2028 and U+2029, as Go does. */
export function stringifyGo (value: unknown): string {
  const text = JSON.stringify(value)
  return special.test(text) ? text.replace(/[<>&\u2028\u2029]/g, (character) => escapes[character] as string) : text
}
