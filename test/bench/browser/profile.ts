/** Records CPU profiles of a page for `--profile FOLDER`. They open in Chromium's developer tools. */
import { writeFile } from 'node:fs/promises'
import type { Page } from 'playwright'

/** Runs the function, and writes a CPU profile to `file` if one is given. */
export async function profiled<T> (page: Page, file: string | undefined, run: () => Promise<T>): Promise<T> {
  if (file === undefined) return await run()
  const session = await page.context().newCDPSession(page)
  await session.send('Profiler.enable')
  await session.send('Profiler.setSamplingInterval', { interval: 500 })
  await session.send('Profiler.start')
  const result = await run()
  const { profile } = await session.send('Profiler.stop')
  await writeFile(file, JSON.stringify(profile))
  return result
}
