/** What was asked cannot be done, for a reason that who asked can act on. */
export class RewardsError extends Error {
  override name = 'RewardsError'
}
