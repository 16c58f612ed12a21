/** Turns the events of IndexedDB transactions into promises. */

/**
 * Resolves when the transaction commits with the requested durability, or rejects with the abort reason. Do not use it
 * to wait for reads: Chromium completes an explicitly committed transaction before delivering values over 64 KiB, which
 * it stores in files.
 */
export async function committed (transaction: IDBTransaction): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  transaction.oncomplete = () => {
    resolve()
  }
  transaction.onabort = () => {
    reject(transaction.error ?? new Error('the transaction was aborted'))
  }
  await promise
}

/** Returns the results of requests that were made in this order on one transaction. */
export async function results<R extends IDBRequest> (
  transaction: IDBTransaction,
  requests: readonly R[]
): Promise<Array<R['result']>> {
  const last: IDBRequest | undefined = requests.at(-1)
  if (last === undefined) return []
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  // Requests of one transaction succeed in order, so it is enough to wait for the last one.
  last.onsuccess = () => {
    resolve()
  }
  transaction.onabort = () => {
    reject(transaction.error ?? new Error('the transaction was aborted'))
  }
  await promise
  return requests.map(({ result }) => result as R['result'])
}

/** Marks a value that the browser could not read, for example because it lost the backing file. */
export const unreadable = Symbol('unreadable')

/** Like `results`, but returns `unreadable` for each request that fails. */
export async function settled<R extends IDBRequest> (
  transaction: IDBTransaction,
  requests: readonly R[]
): Promise<Array<R['result'] | typeof unreadable>> {
  const { promise: aborted, reject } = Promise.withResolvers<never>()
  transaction.onabort = () => {
    reject(transaction.error ?? new Error('the transaction was aborted'))
  }
  const each = requests.map(async (request: IDBRequest) => {
    const { promise, resolve } = Promise.withResolvers<unknown>()
    request.onsuccess = () => {
      resolve(request.result)
    }
    request.onerror = (event) => {
      // An unhandled error would abort the transaction and fail the other requests.
      event.preventDefault()
      event.stopPropagation()
      resolve(unreadable)
    }
    return await promise as R['result'] | typeof unreadable
  })
  return await Promise.race([Promise.all(each), aborted])
}

/** Returns the bytes in a buffer of exactly their size, because cloning a view copies its whole buffer. */
export const tight = (bytes: Uint8Array): Uint8Array =>
  bytes.byteLength === bytes.buffer.byteLength ? bytes : bytes.slice()
