/** Preloaded into a daemon. While the file that CLOCK_AHEAD_FILE names exists at its start, its clock is two years ahead. */
import { existsSync } from 'node:fs'

if (existsSync(process.env['CLOCK_AHEAD_FILE'] ?? '')) {
  const now = Date.now
  Date.now = () => now() + 2 * 365 * 86_400_000
}
