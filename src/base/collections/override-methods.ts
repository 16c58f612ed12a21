/**
 * Wraps an object and replaces some of its methods. All other members are forwarded to the object, including optional
 * members and members added later.
 */
export const replacing = <T extends object>(inner: T, methods: Partial<T>): T =>
  new Proxy(inner, {
    get: (target, name) => {
      const own: unknown = Reflect.get(methods, name)
      if (own !== undefined) return own
      const value: unknown = Reflect.get(target, name, target)
      // Bind methods to the wrapped object, because private fields are not accessible through a proxy.
      return typeof value === 'function' ? (value as (...values: unknown[]) => unknown).bind(target) : value
    }
  })
