/** Flags that several commands share. */
import { optional, text, toggle, withDefault } from '../cli/flags.ts'
import { copiesFlag } from '../copies.ts'

/** Global flags of `pinswarm` and `ipfs-cluster-service`. */
export const commonFlags = {
  config: optional('folder', 'configuration and data folder [$IPFS_CLUSTER_PATH] (default: ~/.ipfs-cluster)', 'c'),
  loglevel: optional('levels', 'comma-separated log levels: level or facility:level [$IPFS_CLUSTER_LOG_LEVEL]', 'l'),
  debug: toggle('log everything at debug level', 'd')
} as const

/** Flags for starting a peer. */
export const peerFlags = {
  bootstrap: optional(
    'multiaddresses',
    'comma-separated addresses of machines to join the cluster through, for this run',
    'j'
  ),
  noTrust: toggle('do not trust the --bootstrap machines'),
  randomports: toggle('replace ports that are in use with free ones, and save them in the configuration')
} as const

export const outputFile = optional('path', 'output file (default: stdout)', 'f')

/** The flags of `init`. */
export const initFlags = {
  consensus: withDefault(
    'crdt',
    text(
      'crdt|raft',
      'consensus type: crdt suits machines that come and go; raft suits a few servers that need strictly ordered changes'
    )
  ),
  datastore: withDefault(
    'leveldb',
    text(
      'leveldb|pebble|badger3|badger',
      'datastore to write to the configuration, for Go peers. pinswarm always uses leveldb'
    )
  ),
  ipfs: withDefault('kubo', text('kubo|helia', 'IPFS node: kubo (over HTTP) or helia (embedded)')),
  copies: copiesFlag('default copies of new files'),
  customSecret: toggle('prompt for the cluster secret', 's'),
  peers: optional('multiaddresses', 'comma-separated addresses of machines to connect to and trust'),
  force: toggle('overwrite an existing configuration without confirmation', 'f'),
  randomports: toggle('listen on free ports instead of the default ports')
} as const

/** The flags of `daemon`. */
export const daemonFlags = {
  ...peerFlags,
  resync: toggle("ignore a Go peer's state in the folder, and fetch the pinset from the other machines"),
  stats: toggle('serve Prometheus metrics, like `observations.metrics.enable_stats`'),
  tracing: toggle('send traces to `observations.tracing.otlp_endpoint`, like `enable_tracing`'),
  upgrade: toggle('no effect; accepted for compatibility', 'u'),
  leave: toggle('with Raft: leave the cluster on shutdown', 'x')
} as const

export const portableFlag = toggle('this machine is a laptop, and may be away for a week without alerts')
