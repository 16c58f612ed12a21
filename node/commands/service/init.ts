/** `ipfs-cluster-service init [source URL]`: creates a configuration, an identity and a peerstore. */
import { createFolder } from '../../folder/folder.ts'
import type { SetupOptions } from '../../folder/setup.ts'
import { exists, parsePeers, setUpFolder, setUpFromSource } from '../../folder/setup.ts'
import type { Values } from '../cli/flags.ts'
import { confirm, nextLine } from '../prompt.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'
import type { initFlags } from './flags.ts'
import { withLock } from './folder-access.ts'
import { kuboNotice } from './kubo-notice.ts'

type InitFlags = Values<typeof initFlags>

const datastores = ['leveldb', 'pebble', 'badger3', 'badger']

function checkChoices (flags: InitFlags): void {
  if (flags.consensus !== 'crdt' && flags.consensus !== 'raft') {
    throw new CommandError('choosing consensus', "flag value must be set to 'raft' or 'crdt'")
  }
  if (!datastores.includes(flags.datastore)) {
    throw new CommandError('choosing datastore', `flag value must be set to one of ${datastores.join(', ')}`)
  }
  if (flags.ipfs !== 'kubo' && flags.ipfs !== 'helia') {
    throw new CommandError('choosing IPFS', "--ipfs must be 'kubo' or 'helia'")
  }
}

export async function init (context: ServiceContext, source: string | undefined, flags: InitFlags): Promise<void> {
  checkChoices(flags)
  const { folder } = context
  const { copies } = flags
  if (copies !== undefined && source !== undefined) {
    throw new CommandError('choosing copies', '--copies cannot be used with a remote configuration. Set them there')
  }
  const peers = await doing(
    'parsing --peers',
    () => flags.peers === undefined ? [] : parsePeers(flags.peers, '--peers')
  )
  if (
    await exists(folder.config) && !flags.force
    && await confirm(context, 'The configuration file will be overwritten.') !== true
  ) return
  const log = context.logger.forComponent('config')
  const secret = flags.customSecret && source === undefined ? await promptSecret(context) : undefined
  const options: SetupOptions = {
    ipfs: flags.ipfs === 'helia' ? 'helia' : 'ipfshttp',
    consensus: flags.consensus === 'raft' ? 'raft' : 'crdt',
    repair: flags.ipfs === 'helia',
    peers,
    secret,
    randomPorts: flags.randomports,
    environment: {
      ...context.environment,
      ...copies && { CLUSTER_REPLICATIONFACTORMIN: String(copies[0]), CLUSTER_REPLICATIONFACTORMAX: String(copies[1]) }
    },
    warn: (message) => {
      log.warn(message)
    },
    datastore: flags.datastore === 'leveldb' || flags.consensus === 'raft' ? undefined : flags.datastore
  }
  await doing('creating the configuration folder', async () => {
    await createFolder(folder)
  })
  await withLock(folder, async () => {
    log.info('Saving configuration')
    const result = await doing(
      'saving configuration',
      async () =>
        source === undefined ? await setUpFolder(folder, options) : await setUpFromSource(folder, source, options)
    )
    context.err(`configuration written to ${folder.config}.\n`)
    if (result.newIdentity) context.err(`new identity written to ${folder.identity}\n`)
    context.err(
      result.peers === 0
        ? `new empty peerstore written to ${folder.at('peerstore')}.\n`
        : `peerstore written to ${folder.at('peerstore')} with ${result.peers} entries.\n`
    )
  })
  if (source === undefined && flags.ipfs === 'kubo') context.err(await kuboNotice(context))
}

/** Reads the cluster secret (64 hexadecimal characters) from stdin. */
export async function promptSecret (context: ServiceContext): Promise<string> {
  context.out('Enter cluster secret (32-byte hex string): ')
  const secret = (await nextLine(context) ?? '').trim()
  if (!/^[0-9a-f]{64}$/i.test(secret)) {
    throw new CommandError(
      'parsing user-provided secret',
      `expected exactly 64 hexadecimal characters, got ${secret.length} characters`
    )
  }
  return secret
}
