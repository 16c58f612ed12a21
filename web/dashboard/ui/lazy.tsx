/** Loads a view's code when it is first shown, so that the first page appears quickly on a slow link. */
import type { ComponentType, JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { ErrorState, Loading } from './states.tsx'

const loaders: Array<() => Promise<void>> = []

/**
 * Returns a component that renders the one that `load` resolves to. The code is also fetched when `preloadViews` runs,
 * so that the view still opens after the peer has gone offline or was upgraded.
 */
export function lazy<Props extends object> (load: () => Promise<ComponentType<Props>>): ComponentType<Props> {
  let View: ComponentType<Props> | undefined
  const fetchView = async (): Promise<void> => {
    View ??= await load()
  }
  loaders.push(fetchView)
  return (props: Props): JSX.Element => {
    const [result, setResult] = useState<{ readonly error?: unknown }>()
    useEffect(() => {
      if (View === undefined) fetchView().then(() => setResult({}), (error: unknown) => setResult({ error }))
    }, [])
    if (View !== undefined) return <View {...props} />
    // Browsers remember a failed import until the page is reloaded.
    return result === undefined
      ? <Loading />
      : <ErrorState title="Could not load this page" error={result.error} onRetry={() => location.reload()} />
  }
}

/** Fetches the code of all views, one at a time. A failure is reported when the view is opened. */
export async function preloadViews (): Promise<void> {
  for (const load of loaders) await load().catch(() => {})
}
