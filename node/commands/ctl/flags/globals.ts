/** Global options, which precede the command. */
import { integer, text, toggle, versionFlag, withDefault } from '../command.ts'

export const globalFlags = {
  // An empty `--host` is rejected instead of selecting the local peer, because it may come from an unset shell
  // variable.
  host: withDefault(
    '/ip4/127.0.0.1/tcp/9094',
    text('multiaddr', 'API address; a comma-separated list is tried in order', 'l')
  ),
  encoding: text('text|json', 'output format (default: text)', 'enc'),
  https: toggle('connect to the API over HTTPS', 's'),
  noCheckCertificate: toggle('do not verify the server certificate; only with --https'),
  timeout: integer('request timeout in seconds; 0 means no timeout', 't'),
  basicAuth: text('user[:password]', 'API credentials; implies --https [$CLUSTER_CREDENTIALS]'),
  forceHttp: toggle('send credentials over plain HTTP; use only on a trusted network', 'f'),
  secret: text('hex', 'cluster secret, for a libp2p API address (--host …/p2p/<ID>) in a private network'),
  debug: toggle('log requests and responses to stderr', 'd'),
  version: versionFlag
} as const
