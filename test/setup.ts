/**
 * Raises the default timeout of `vi.waitFor` from one second, which a busy machine can exceed for any step, and lets it
 * rest after a failed check. vitest has no settings for these.
 */
import { inject, vi } from 'vitest'
import { withRests } from './polling.ts'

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
    await waitFor(
      vi.isFakeTimers() ? check : withRests(check),
      typeof options === 'number' ? options : { timeout, ...options }
    )
}
