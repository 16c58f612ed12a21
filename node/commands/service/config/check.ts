/** `ipfs-cluster-service config check`: reports all startup errors and warnings without starting the peer. */
import { splitCredentials } from '../../../../src/base/encoding/basic-auth.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import type { Finding } from '../../../../src/config/schema/diagnostics.ts'
import { Findings } from '../../../../src/config/schema/diagnostics.ts'
import { sourceOf } from '../../../../src/config/source.ts'
import { inspectRewards } from '../../../features/rewards/inspect-rewards.ts'
import { inspectFolder } from '../../../folder/folder.ts'
import { syncsBlocks } from '../../../ipfs/kubo-queries.ts'
import { inspectStart } from '../../../preflight.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError } from '../context.ts'
import { queryPeers } from '../join/running-peer.ts'
import { sharedNodeText } from '../shared-node.ts'

export interface ConfigCheckFlags {
  readonly resync?: boolean
}

const unsyncedNote =
  `kubo does not sync its blocks, so a power failure can destroy the files of the last minute. This server finds such
damage when it restarts, but cannot undo it. To prevent it, set "sync" to true for the flatfs mount in kubo's
Datastore.Spec, and restart kubo. Each block then waits for the disk, which slows down small files most.
`

/** Formats a finding: the key, the problem, and the origin of the value (an environment variable or `file`). */
export function findingLine ({ level, key, text, value, variable }: Finding, file: string): string {
  const from = variable
    ?? (/^(?:service|identity|rewards)\.json/.test(key) || !/^[a-z_]+(?:\.|$)/.test(key) ? undefined : file)
  const details = [
    ...value === undefined ? [] : [`value ${value}`],
    ...from === undefined || from === key ? [] : [`from ${from}`]
  ]
  return printable(`${level}: ${key}${text}${details.length === 0 ? '' : ` [${details.join(', ')}]`}`) + '\n'
}

export async function configCheck (context: ServiceContext, { resync }: ConfigCheckFlags): Promise<void> {
  const { folder, environment, out, err } = context
  let findings = new Findings()
  let file = 'service.json'
  try {
    const inspected = await inspectFolder(folder, environment)
    const source = sourceOf(inspected.document)
    if (source !== undefined) file = splitCredentials(source).address
    findings = inspected.findings
    if (inspected.isLegacy) {
      findings.warn('cluster.private_key', ` will be moved to ${folder.identity} at the next start`)
    }
    const isRunning = await inspectStart({ folder, config: inspected.config, findings }, { resync })
    await inspectRewards(folder, inspected.identity?.peerId.toString(), inspected.config.rewards, findings)
    const { ipfsConnector } = inspected.config
    if (ipfsConnector.kind === 'ipfshttp') {
      const syncs = await syncsBlocks(ipfsConnector.ipfshttp)
      if (syncs === undefined) err('Skipped the check that kubo syncs its blocks, because kubo does not respond.\n')
      if (syncs === false) err(unsyncedNote)
      const peers = isRunning ? await queryPeers(context, inspected.config) : undefined
      if (peers === undefined) {
        err('Skipped the check that no other server uses this kubo, which needs a running server.\n')
      }
      const shared = sharedNodeText(inspected.identity?.peerId, peers ?? [])
      if (shared !== undefined) findings.warn('ipfs_connector.ipfshttp.node_multiaddress', `: ${shared}`)
    }
    if (isRunning) {
      err('Skipped the check for ports in use, because a server is running in this folder.\n')
    }
  } catch (error) {
    findings.add(error, folder.config)
  }
  const warnings = findings.all.filter(({ level }) => level === 'warning')
  for (const finding of [...findings.errors, ...warnings]) out(findingLine(finding, file))
  const { length } = findings.errors
  if (length > 0) {
    throw new CommandError(
      'checking the configuration',
      `${plural(length, 'error')}, ${plural(warnings.length, 'warning')}. \`daemon\` would not start`
    )
  }
  err(`No errors in ${folder.path}, ${plural(warnings.length, 'warning')}.\n`)
}
