import module from 'node:module'

/**
 * Caches compiled code in the system's temporary folder to speed up startup. Set `NODE_DISABLE_COMPILE_CACHE=1` to
 * disable the cache.
 */
export const enableCompileCache = (): void => {
  module.enableCompileCache()
}
