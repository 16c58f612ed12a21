/** The options and help of `invite`, shared by both programs. Separate from the command, which is slow to load. */
import type { Command } from 'commander'

const help = (program: string): string => `
On a terminal, it prints one command for another machine and one link for a browser. Piped or redirected, it also
prints the other ways to join and a QR code.

A join link opens the dashboard and makes that tab a member. Anyone who has the link can join: the secret is in the part
after '#', which browsers do not send to servers. With --no-secret, the new member is asked for the secret instead.

  member   may change the pinset, if the other peers trust it
  reader   follows the pinset and changes nothing

The role is not enforced: only consensus.crdt.trusted_peers of the other peers decides whose changes count.

A page can be a member only on https or localhost. For a phone or another device, choose one of these:

  - Serve the dashboard's static files (dist/webui) from an https site, and pass its address as --url. The API stays
    on 127.0.0.1.
  - Set basic_auth_credentials in api.restapi first: without them, anyone who reaches the API can unpin everything.
    Then set ssl_cert_file, ssl_key_file and a network address in http_listen_multiaddress. Joining needs no password.

Examples:
  ${program} invite                            with the secret
  ${program} invite --role reader --no-secret  for an audience; send the secret separately
  ${program} invite --url https://dash.example/
`

export const inviteOptions = (command: Command): Command =>
  command.description('print how another peer or a browser joins, with the secret')
    .option('--role <member|reader>', 'of browsers, and of the peers in the commands', 'member')
    .option('--no-secret', 'leave the secret out: whoever opens the link is asked for it')
    .option('--url <url>', 'a dashboard that is deployed elsewhere (default: the one this peer serves)')
    .addHelpText('after', help(command.parent?.name() ?? ''))
