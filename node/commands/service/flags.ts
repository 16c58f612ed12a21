/** Flags that several commands share. */
import { optional, toggle } from '../cli/flags.ts'

/** Global flags of `pinswarm` and `ipfs-cluster-service`. */
export const commonFlags = {
  config: optional('folder', 'configuration and data folder [$IPFS_CLUSTER_PATH] (default: ~/.ipfs-cluster)', 'c'),
  loglevel: optional('levels', 'comma-separated log levels: level or facility:level [$IPFS_CLUSTER_LOG_LEVEL]', 'l'),
  debug: toggle('log everything at debug level', 'd')
} as const

/** Flags for starting a peer. */
export const peerFlags = {
  bootstrap: optional('multiaddresses', 'comma-separated peers to join the cluster through, for this run', 'j'),
  noTrust: toggle('do not trust the --bootstrap peers'),
  randomports: toggle('replace ports that are in use with free ones, and save them in the configuration')
} as const

export const outputFile = optional('path', 'output file (default: stdout)', 'f')
