/** Warnings about `gateway.site_hosts`. */
import type { Config } from './config.ts'
import { mayBeSite } from './host-names.ts'
import type { Findings } from './schema/diagnostics.ts'

export function warnAboutSiteHosts ({ gateway, consensus }: Config, findings: Findings): void {
  if (gateway === undefined || gateway.siteHosts.length === 0) return
  const warn = (text: string): void => findings.warn('gateway.site_hosts', text)
  if (consensus.raft === undefined && consensus.crdt.trustedPeers === '*') {
    warn(
      ' lets every member replace these websites, because consensus.crdt.trusted_peers is "*". To prevent that, close the cluster and make members readers. Or list only your servers in trusted_peers, which also keeps browser tabs from adding files'
    )
  }
  for (const host of gateway.siteHosts) {
    if (Object.hasOwn(gateway.sites, host) || gateway.ipns.includes(host)) {
      warn(` has no effect for ${host}, which is also in gateway.sites or gateway.ipns. Remove it there`)
    } else if (!mayBeSite(host.replace('*', 'any'), gateway)) {
      warn(
        ` has no effect for ${host}. A site needs a domain name other than those in gateway.url and gateway.subdomain_host`
      )
    }
  }
}
