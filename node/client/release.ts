/** Detects the release of the contacted machine, because older ones silently ignore some options of an upload. */
import { asText } from '../../src/base/encoding/go/json.ts'
import { UsageError } from '../system/usage-error.ts'
import type { ClientContext } from './context.ts'

/**
 * The release of the contacted machine. `older` means the Go implementation, or pinswarm up to 0.3.0. `unknown` means
 * that the credentials lack read access.
 */
export type Release = 'current' | '0.4.0' | 'older' | 'unknown'

export const olderText = 'this machine runs Go IPFS Cluster or an older pinswarm'

export async function releaseOf ({ client, signal }: ClientContext): Promise<Release> {
  try {
    // The releases up to 0.3.0 cannot be recognized by their version string, but their API lacks `keep-options`.
    if (!JSON.stringify(await client.openApi({ signal })).includes('"keep-options"')) return 'older'
    return asText((await client.version({ signal }))['version'], 'version').endsWith('.0.4.0') ? '0.4.0' : 'current'
  } catch (error) {
    const status = error instanceof Error && 'code' in error ? error.code : 0
    if (status !== 403 && status !== 404) throw error
    return status === 404 ? 'older' : 'unknown'
  }
}

export const storingAttributes = 'store modes or times'

/** Throws if the contacted machine's `release` is in `lacking`, the list of releases that cannot do `action`. */
export function requireAbility (
  { err }: ClientContext,
  release: Release,
  lacking: readonly Release[],
  action: string
): void {
  if (release === 'unknown') err(`warning: without the scope read, it is unknown whether this machine can ${action}\n`)
  if (lacking.includes(release)) {
    throw new UsageError(`${olderText}, and cannot ${action}. Use --host to contact another one`)
  }
}
