/**
 * Wraps an object and replaces some of its methods. All other members pass through, also optional ones and those added
 * later.
 */
export const replacing = <T extends object>(inner: T, methods: Partial<T>): T =>
  new Proxy(inner, {
    get: (target, name) => {
      const own: unknown = Reflect.get(methods, name)
      if (own !== undefined) return own
      const value: unknown = Reflect.get(target, name, target)
      // Methods of classes with private fields need their own `this`.
      return typeof value === 'function' ? (value as (...values: unknown[]) => unknown).bind(target) : value
    }
  })
