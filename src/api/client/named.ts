/**
 * Prevents Vue from proxying a client stored in `ref` or `reactive`, because private members do not work through a
 * proxy. Vue only proxies objects with the plain object tag, so this sets a different one. The tag is not part of the
 * type, so mock clients do not need it.
 */
export const named = (type: { readonly prototype: object }): void => {
  Object.defineProperty(type.prototype, Symbol.toStringTag, { value: 'Client' })
}
