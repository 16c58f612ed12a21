/** Writes bulk output to stdout or a file. */
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import type { ServiceContext } from './context.ts'
import { doing } from './context.ts'

async function writeFile (path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const file = createWriteStream(path, { mode: 0o600 })
  const failed = once(file, 'error').then(([error]: unknown[]) => {
    throw error
  })
  failed.catch(() => {}) // Avoid an unhandled rejection. The `Promise.race` calls below throw the error.
  await Promise.race([once(file, 'open'), failed])
  for await (const chunk of chunks) if (!file.write(chunk)) await Promise.race([once(file, 'drain'), failed])
  file.end()
  await Promise.race([once(file, 'close'), failed])
}

/** Writes the chunks to `path` or stdout, respecting backpressure. `what` names the output in error messages. */
export async function writeOut (
  context: ServiceContext,
  path: string | undefined,
  what: string,
  chunks: AsyncIterable<Uint8Array>
): Promise<void> {
  if (path !== undefined && path !== '') {
    await doing(`writing ${what}`, async () => {
      await writeFile(path, chunks)
    })
  } else for await (const chunk of chunks) await context.write(chunk)
}
