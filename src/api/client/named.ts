/**
 * Sets `Symbol.toStringTag` on clients so that Vue's `ref` and `reactive` do not wrap them in a proxy, which would
 * break their private members. Vue wraps only objects that have the default tag. The tag is left out of the TypeScript
 * type, so that mock clients do not need it.
 */
export const named = (type: { readonly prototype: object }): void => {
  Object.defineProperty(type.prototype, Symbol.toStringTag, { value: 'Client' })
}
