/**
 * Sets `Symbol.toStringTag` on a client class, so that Vue does not wrap a client stored in `ref` or `reactive` in a
 * proxy. Private members do not work through a proxy, and Vue only proxies objects that have the default tag. The tag
 * is not part of the TypeScript type, so mock clients do not need it.
 */
export const named = (type: { readonly prototype: object }): void => {
  Object.defineProperty(type.prototype, Symbol.toStringTag, { value: 'Client' })
}
