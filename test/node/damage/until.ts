import { vi } from 'vitest'

/** Like `vi.waitFor`, with an interval that leaves the CPU to the servers. */
export const until = async <T>(check: () => Promise<T> | T): Promise<T> => await vi.waitFor(check, { interval: 200 })
