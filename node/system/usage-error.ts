/** Invalid use of the program. Printed to stderr, with exit code 1. The program adds the `error` prefix. */
export class UsageError extends Error {
  override name = 'UsageError'
}
