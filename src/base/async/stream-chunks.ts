/** Yields the chunks of a web stream. Chrome before 124 and Safari cannot iterate over a ReadableStream. */
export async function* chunksOf (stream: ReadableStream<Uint8Array> | null): AsyncGenerator<Uint8Array> {
  if (stream === null) return
  const reader = stream.getReader()
  let isRead = false
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value
    isRead = true
  } finally {
    if (!isRead) await reader.cancel().catch(() => {})
  }
}
