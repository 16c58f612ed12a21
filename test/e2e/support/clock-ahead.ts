/**
 * Preloaded into a daemon. While the file that CLOCK_AHEAD_FILE names exists at its start, its clock starts at the time
 * in that file. With an empty file, it is two years ahead.
 */
import { existsSync, readFileSync } from 'node:fs'

const file = process.env['CLOCK_AHEAD_FILE'] ?? ''
if (existsSync(file)) {
  const now = Date.now
  const ahead = Date.parse(readFileSync(file, 'utf8')) - now() || 2 * 365 * 86_400_000
  Date.now = () => now() + ahead
}
