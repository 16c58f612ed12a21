/** Counts what a server in this process reads from its stores and writes to its disk for a request. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import files, { type FileHandle } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { onTestFinished, vi } from 'vitest'
import { openLevelStore } from '../../../node/store/level-store.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { temporaryFolder } from '../temporary-folder.ts'

export interface Cost {
  /** The number of database entries that were read. A file counts as one entry for each 256 bytes. */
  reads: number
  /** The bytes that were written to databases and to files other than packs. */
  written: number
}

/**
 * Starts to count, and returns a function that measures the HTTP requests that `work` sends. Each request has its own
 * asynchronous context, so the server's background work is not counted.
 */
export async function startMeter (): Promise<(work: () => Promise<unknown>) => Promise<Cost>> {
  const folder = await temporaryFolder()
  const [store, handle] = [await openLevelStore(join(folder, 'store')), await files.open(join(folder, 'file'), 'w')]
  const [stores, handles] = [Object.getPrototypeOf(store) as Store, Object.getPrototypeOf(handle) as FileHandle]
  await Promise.all([store.close(), handle.close()])

  const context = new AsyncLocalStorage<Cost | undefined>()
  let current: Cost | undefined
  const onRequest = (): void => context.enterWith(current)
  const count = (kind: keyof Cost, amount: number): void => {
    const cost = context.getStore()
    if (cost !== undefined) cost[kind] += amount
  }
  /** Replaces a method with one that also passes its arguments and its result through `observe`. */
  const spy = <T extends object>(target: T, name: keyof T, observe: (result: never, first: never) => unknown): void => {
    const original = target[name] as (...args: unknown[]) => never
    vi.spyOn(target as Record<string, typeof original>, name as string).mockImplementation(function (this: T, ...args) {
      const result = original.apply(this, args)
      return (observe(result, args[0] as never) ?? result) as never
    })
  }
  for (const name of ['get', 'has'] as const) spy(stores, name, () => count('reads', 1))
  for (const name of ['getMany', 'hasMany'] as const) spy(stores, name, (_, { length }: []) => count('reads', length))
  for (const name of ['entries', 'keys'] as const) {
    spy(stores, name, async function* (chunks: AsyncIterable<readonly unknown[]>) {
      for await (const chunk of chunks) {
        count('reads', chunk.length)
        yield chunk
      }
    })
  }
  spy(stores, 'batch', (_, operations: Parameters<Store['batch']>[0]) => {
    for (const each of operations) count('written', each.key.length + (each.type === 'put' ? each.value.length : 0))
  })
  spy(handles, 'writeFile', (_, { length }: string) => count('written', length))
  spy(files, 'readFile', async (reading: Promise<Buffer>) => {
    count('reads', Math.ceil((await reading).length / 256))
    return await reading
  })
  syncBuiltinESMExports()
  subscribe('http.server.request.start', onRequest)
  onTestFinished(() => {
    unsubscribe('http.server.request.start', onRequest)
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  })
  return async (work) => {
    const cost = current = { reads: 0, written: 0 }
    await work().finally(() => current = undefined)
    return { ...cost }
  }
}
