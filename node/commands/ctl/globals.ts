/** Global options, which precede the command. */
import { integer, text, toggle } from './command.ts'

const defaultHost = '/ip4/127.0.0.1/tcp/9094'

export const globalFlags = {
  // An empty value, for example from an unset shell variable, is rejected instead of selecting the local peer.
  host: {
    ...text('multiaddr', `where the API is; a comma list is tried in order (default: ${defaultHost})`, 'l'),
    initial: defaultHost
  },
  encoding: text('text|json', 'what to print: text for people, or JSON (default: text)', 'enc'),
  https: toggle('speak HTTPS to the API', 's'),
  noCheckCertificate: toggle('accept any certificate of the server; only with --https'),
  timeout: integer('seconds that a request may take; 0 = as long as it takes', 't'),
  basicAuth: text('user[:password]', 'credentials, if the API asks for them; turns on --https ($CLUSTER_CREDENTIALS)'),
  forceHttp: toggle('send credentials over plain HTTP; only on a network you trust', 'f'),
  secret: text('hex', 'cluster secret, where the API over libp2p (--host …/p2p/<ID>) is part of a private network'),
  debug: toggle('say on stderr what is asked and answered', 'd'),
  version: toggle('print the version of this program', 'v')
} as const
