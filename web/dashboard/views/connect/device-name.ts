/** Suggests a name for this device from its User-Agent. The first matching pattern wins. */
const names: ReadonlyArray<readonly [RegExp, string]> = [
  [/iPhone/, 'iPhone'],
  [/iPad/, 'iPad'],
  [/Android.*Mobile/, 'Android phone'],
  [/Android/, 'Android tablet'],
  [/CrOS/, 'Chromebook'],
  [/Macintosh/, 'Browser on Mac'],
  [/Windows/, 'Browser on Windows'],
  [/Linux/, 'Browser on Linux']
]

export const deviceName = (): string => names.find(([pattern]) => pattern.test(navigator.userAgent))?.[1] ?? 'Browser'

export const maxDeviceName = 64
