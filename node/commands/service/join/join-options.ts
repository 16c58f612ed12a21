/** The arguments and options of `join`, shared by both programs. Separate from the command, which is slow to load. */
import type { Command } from 'commander'
import { joinHelp } from '../help.ts'

export const joinOptions = (command: Command): Command =>
  command
    .argument(
      '[invitation]',
      'what `invite` printed at a member, or the address of one; `-` reads it from stdin, without it you are asked'
    )
    .description('become a member of a cluster, and stay one')
    .option('-y, --yes', 'do not ask before an existing configuration is changed')
    .option('--keep-pins', 'take the pins that this peer has into the new cluster')
    .option('--drop-pins', 'give up the content of the pins that this peer has')
    .option('--cluster-name <name>', 'consensus.crdt.cluster_name of the members, where the invitation does not say it')
    .option('--ipfs <kubo|helia>', 'of a peer that is new: kubo (over HTTP) or helia (the embedded store)', 'helia')
    .option('--max-storage <size>', 'how much disk to give, such as 500GB')
    .option('--pay-to <address>', 'where rewards go: eth:0x…, iban:… or another scheme:address')
    .addHelpText('after', joinHelp)
