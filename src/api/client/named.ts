/**
 * Stops Vue from wrapping a client in a proxy (in `ref` or `reactive`), because private members do not work through a
 * proxy. It does so by setting `Symbol.toStringTag`, since Vue wraps only objects that have the default tag. The tag is
 * not part of the TypeScript type, so mock clients do not need it.
 */
export const named = (type: { readonly prototype: object }): void => {
  Object.defineProperty(type.prototype, Symbol.toStringTag, { value: 'Client' })
}
