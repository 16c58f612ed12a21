/** Checks that the browser and the page have the features that pinswarm needs. This file itself needs none of them. */
import { UnsupportedPageError } from './errors.ts'

type Features = Readonly<Record<string, unknown>>

const absent = (features: Features): readonly string[] => Object.keys(features).filter((name) => !features[name])

/** Returns the names of the required JavaScript functions that are missing. This list determines `oldestBrowsers`. */
export const missingFunctions = (): readonly string[] =>
  absent({
    'Promise.withResolvers': 'withResolvers' in Promise,
    'Map.groupBy': 'groupBy' in Map,
    'AbortSignal.any': 'any' in AbortSignal
  })

/** Returns the names of the required web APIs that are missing. Browsers hide some outside a secure context. */
export const missingApis = (scope: typeof globalThis = globalThis): readonly string[] =>
  absent({
    'a secure context': scope.isSecureContext,
    'Web Locks': 'locks' in scope.navigator,
    'IndexedDB': 'indexedDB' in scope,
    'Web Crypto': 'subtle' in scope.crypto,
    'WebSocket': 'WebSocket' in scope,
    'BroadcastChannel': 'BroadcastChannel' in scope
  })

/** Throws UnsupportedPageError if a required feature is missing. */
export function checkPage (scope: typeof globalThis = globalThis): void {
  const functions = missingFunctions()
  const missing = [...missingApis(scope), ...functions]
  if (missing.length > 0) throw new UnsupportedPageError(missing, scope.isSecureContext, functions.length > 0)
}
