/**
 * Tracks which auditors can read the records of encrypted versions. An earlier release takes such a version for an
 * ordinary pin, and would pay for each one in full.
 */
import { type AbortOptions, errorText } from '../../base/component.ts'
import { peerIdOfText } from '../../base/encoding/parse-address.ts'
import type { EncryptionQuery } from '../../cluster/admission.ts'
import { refreshPings, supportsHiddenNames } from '../../cluster/members/peer-profile.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { RewardsContext } from './context.ts'
import { epochAt } from './policy.ts'

/** Returns the store key that holds the version that an auditor has last reported. */
const keyOf = (auditor: string): string => `/rewards/auditor-versions/${auditor}`

/** Returns true for 0.7.0 and later. No earlier release reports such a number. */
function readsEncryptedVersions (version: string): boolean {
  const [, major = '0', minor = '0'] = /\+pinswarm\.(\d{1,9})\.(\d{1,9})\./.exec(version) ?? []
  return Number(major) > 0 || Number(minor) >= 7
}

/** Appended to the saved version of an auditor whose ping has the trait `hides`. */
const hidesSuffix = ' hides'

export class AuditorReleases {
  readonly #context: RewardsContext
  /** The process of each auditor that has reported its version, as the instance ID in its pings. */
  readonly #instances = new Map<string, string | undefined>()

  constructor (context: RewardsContext) {
    this.#context = context
  }

  /** Queries the auditors that have started since the last query, so that their releases are known once they are offline. */
  async refresh (options: AbortOptions): Promise<void> {
    const { monitor, transport, consensus: { trust } } = this.#context
    // Only trusted servers publish, and a community can have thousands of others.
    if (!trust.isTrusted(transport.peerId)) return
    await Promise.all((await this.#auditors() ?? []).map(async (auditor) => {
      const peer = peerIdOfText(auditor)
      const isCurrent = this.#instances.has(auditor)
        && this.#instances.get(auditor) === monitor.latestPing(peer)?.instance
      if (!isCurrent && transport.connectedPeers().some((each) => each.equals(peer))) {
        await this.#query(auditor, options)
      }
    }))
  }

  /** Returns the cause and the remedy unless every auditor is known to read such a version. */
  async objection ({ hidesNames, ...options }: EncryptionQuery): Promise<string | undefined> {
    const { monitor, store } = this.#context
    const reads = (version: string): boolean =>
      hidesNames ? version.endsWith(hidesSuffix) : readsEncryptedVersions(version)
    const [feature, release, otherwise] = hidesNames
      ? ['hidden file names', '0.8.0', '. Until then, use --visible-names']
      : ['encrypted versions', '0.7.0', '']
    const auditors = await this.#auditors()
    if (auditors === undefined) {
      return 'this server has not received the reward policy, so it cannot check that the auditors support encrypted versions. Try again when the payer is online'
    }
    const objections = await Promise.all(auditors.map(async (auditor) => {
      const saved = await store.get(keyOf(auditor))
      let version = saved && new TextDecoder().decode(saved)
      if (!reads(version ?? '')) version = await this.#query(auditor, options) ?? version
      const label = monitor.latestPing(peerIdOfText(auditor))?.peerName || auditor
      if (version === undefined) {
        return `the auditor ${label} is unreachable, and is not known to support ${feature}. Start it with pinswarm ${release} or later, or remove it from the auditors${otherwise}`
      }
      return reads(version)
        ? undefined
        : `the auditor ${label} runs a release that would pay for each ${
          hidesNames ? 'version with hidden file names' : 'encrypted version'
        } in full. Upgrade it to pinswarm ${release} or later${otherwise}`
    }))
    return objections.find((each) => each !== undefined)
  }

  /** Returns the other auditors of the current and future epochs, or undefined if no policy is known. */
  async #auditors (): Promise<readonly string[] | undefined> {
    const { self, ledger, clock } = this.#context
    const roster = await ledger.roster()
    const newest = roster.policies[0]?.body
    if (newest === undefined) return undefined
    const epoch = epochAt(newest, clock.now())
    const auditors = [epoch, epoch + 1, Infinity].flatMap((each) => roster.policyOf(each)?.body.auditors ?? [])
    return [...new Set(auditors)].filter((auditor) => auditor !== self)
  }

  /** Saves and returns the version of an auditor. Returns undefined if it does not respond. */
  async #query (auditor: string, options: AbortOptions): Promise<string | undefined> {
    const { monitor, store, log } = this.#context
    const peer = peerIdOfText(auditor)
    const instance = monitor.latestPing(peer)?.instance
    const reported = await timedCall(this.#context, peer, 'Cluster.Version', {}, options).catch((error: unknown) => {
      options.signal?.throwIfAborted()
      log.debug(`failed to get the version of ${auditor}:`, errorText(error))
      return undefined
    })
    if (reported === undefined) return undefined
    await refreshPings(monitor, [peer], options)
    const [release, saved] = [reported.slice(0, 256), await store.get(keyOf(auditor))]
    // Just after a start, the ping may not have arrived yet.
    const hides = supportsHiddenNames(monitor, peer) ?? new TextDecoder().decode(saved) === release + hidesSuffix
    const version = hides ? release + hidesSuffix : release
    await store.batch([{ type: 'put', key: keyOf(auditor), value: new TextEncoder().encode(version) }])
    this.#instances.set(auditor, instance)
    return version
  }
}
