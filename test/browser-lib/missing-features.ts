/**
 * Fails the type check of `src` and `web` if they can use a feature that Node.js has, but Safari 17.4 lacks. One
 * dependency that references a newer `lib` would allow that.
 */
export type MissingFeatures = [
  // @ts-expect-error
  Uint8Array['toHex'],
  // @ts-expect-error
  Map<string, string>['getOrInsert'],
  // @ts-expect-error
  ArrayIterator<string>['toArray'],
  // @ts-expect-error
  typeof RegExp.escape,
  // @ts-expect-error
  typeof Promise.try,
  // @ts-expect-error
  typeof Temporal
]
