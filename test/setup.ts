/**
 * Raises the default timeout of `vi.waitFor` from one second, which a busy machine can exceed for any step. vitest has
 * no setting for it.
 */
import { inject, vi } from 'vitest'

declare module 'vitest' {
  interface ProvidedContext {
    readonly waitTimeout: number
  }
}

// Without isolation, this file runs again for each test file, on the same `vi`.
if (vi.waitFor.name === 'waitFor') {
  const { waitFor } = vi
  const timeout = inject('waitTimeout')
  vi.waitFor = async (check, options) =>
    await waitFor(check, typeof options === 'number' ? options : { timeout, ...options })
}
