/** The command tree of `ipfs-cluster-service`. Implementations are imported on demand, because they are slow to load. */
import { version } from '../../../src/base/version.ts'
import type { Program } from '../cli/command.ts'
import { optional, repeated, required, text, toggle, versionFlag, withDefault } from '../cli/flags.ts'
import { completionHelp, completionScript } from '../completion/script.ts'
import type { ServiceContext } from './context.ts'
import { command, doing } from './context.ts'
import { commonFlags, daemonFlags, initFlags, outputFile } from './flags.ts'
import { inviteCommand, joinDefinition } from './join/commands.ts'
import { stateCommand } from './state/commands.ts'
import { storeCommand } from './store/commands.ts'

const name = 'ipfs-cluster-service'

const init = command({
  summary: 'Create a configuration, and an identity if there is none',
  usage: '[source]',
  flags: initFlags,
  notes:
    '[source] is the URL of a remote configuration to use instead of a local file.\n\nWith --ipfs helia, repair is enabled, as by `replication enable`. With either store, the server hashes its content every 30 days.',
  run: async (context) => await (await import('./init.ts')).init(context, context.args[0], context.flags)
})

const daemon = command({
  summary: 'Run the server',
  flags: daemonFlags,
  run: async (context) => await (await import('./run/daemon.ts')).daemon(context, context.flags)
})

const secret = command({
  summary: 'Change the cluster secret without downtime',
  commands: {
    rotate: command({
      summary: 'Set a new secret, and keep the old one for machines that do not have the new one yet',
      flags: {
        customSecret: toggle(
          'prompt for the new secret that another machine generated (default: generate and print a secret)',
          's'
        )
      },
      notes:
        `A machine with both secrets can connect to and from machines with either one, so no machine is disconnected. The rotation has
three steps. Within each step, handle one machine at a time:

1. On the first machine, run \`secret rotate\`, which prints the new secret. Restart pinswarm.
2. On every other machine, run \`secret rotate -s\`, which prompts for the secret or reads it from a pipe. Restart pinswarm.
3. Once every machine that stays has the new secret, run \`secret finish\` on each. Restart pinswarm.

To lock out a machine, leave it out of these steps. It keeps its access until the last one. If the cluster has a member list,
\`peers rm --revoke\` is faster.

Go peers support only one secret: in step 2, put the new one in their service.json and restart them. A Go peer with the
old secret cannot connect to a Go peer with the new one, but both can connect to machines that run pinswarm.

Browser tabs need a new link from \`invite\`. Restart followers, and programs that use \`pinswarm ctl --secret\`, with
the new secret.`,
      run: async (context) => await (await import('./config/secret.ts')).rotate(context, context.flags)
    }),
    finish: command({
      summary: 'Remove the old secret, once every machine has the new one',
      notes:
        `From its next start, this machine connects only to and from machines that have the new secret. A machine that missed the rotation
is disconnected until it gets the new secret.`,
      run: async (context) => await (await import('./config/secret.ts')).finish(context)
    })
  }
})

const identity = command({
  summary: 'Manage the identity of this server',
  commands: {
    new: command({
      summary: 'Generate a new identity for a server whose folder was copied from another one',
      notes: 'The daemon must be stopped. The previous identity is saved to a file.',
      run: async (context) => await (await import('./identity.ts')).newIdentity(context)
    })
  }
})

const memberList = command({
  summary: 'Manage the member list of a stopped server',
  commands: {
    new: command({
      summary: 'Start a new member list, with this server as its manager, and print its public key',
      flags: { mode: withDefault('closed', text('open|restricted|closed', 'the rights of unlisted machines')) },
      notes:
        `Use this if the list is lost and no other server has it. The new list knows no earlier revocation, so only the mode closed keeps revoked machines out. The other machines must then join again. If one of them still has the lost list, its roles and its mode return.`,
      run: async (context) => await (await import('./join/member-list.ts')).newMemberList(context, context.flags)
    })
  }
})

const token = command({
  summary: 'Manage API tokens with restricted permissions',
  notes: `Clients send a token as \`Authorization: Bearer <token>\`. On the command line, pass it in --basic-auth or
CLUSTER_CREDENTIALS. The API must have \`basic_auth_credentials\`, which keep full access. A request that the token does
not allow gets status 403.

Tokens are valid only on this machine, and are stored as hashes in its folder. Changes apply immediately, also while pinswarm runs.
Quotas count the owner's files in the whole cluster.`,
  commands: {
    create: command({
      summary: 'Create a token and print it',
      usage: '<name>',
      minArguments: 1,
      flags: {
        scope: required(
          'scopes',
          'comma-separated permissions: read, pin, unpin, share (make files public), invite (create join links that contain the cluster secret), admin (all permissions), publish (an upload token, see below)'
        ),
        expires: optional('duration', 'lifetime of the token, such as 720h (default: unlimited)'),
        namePrefix: optional('text', 'allow pinning and unpinning only for names with this prefix'),
        maxPins: optional('n', "maximum number of files that the token's owner can have"),
        maxBytes: optional('size', 'quota of an upload token, such as 1GB'),
        requireEncryption: toggle('let an upload token publish only encrypted versions')
      },
      examples: [
        [
          'token create ana --scope "read,pin,unpin" --name-prefix ana/ --max-pins 1000 --expires 720h',
          'let ana manage up to 1,000 files for 30 days'
        ],
        ['token create ana --scope publish --max-bytes 1GB', 'let ana upload 1 GB, and see only her own files']
      ],
      notes: `<name> is the owner of the token. Files that are added with the token record this name.

An upload token is for an untrusted user of a web app. It can list, read, publish and remove only the names under
users/<name>/. It needs --max-bytes, and its only other possible scope is share.

With --require-encryption, the server refuses each version that is not published with --encrypt-to. The token can still
read and remove its plaintext names, and cannot have the scope share.`,
      run: async (context) =>
        await (await import('./token.ts')).createToken(context, context.args[0] ?? '', context.flags)
    }),
    ls: command({
      summary: 'List the tokens, without their secrets',
      run: async (context) => await (await import('./token.ts')).listTokens(context)
    }),
    revoke: command({
      summary: 'Revoke the token with an ID from `token ls`',
      usage: '<id>',
      minArguments: 1,
      run: async (context) => await (await import('./token.ts')).revokeToken(context, context.args[0] ?? '')
    })
  }
})

const replication = command({
  summary: 'Configure the repair of lost copies',
  commands: {
    enable: command({
      summary: 'Replace lost copies automatically, and check stored content every 30 days',
      flags: { rebalance: toggle('also move copies to machines that hold less than their share, such as new ones') },
      notes:
        `Sets \`repair\` and \`scrub_interval\` under \`cluster.replication\` in service.json, and sets \`cluster.disable_repinning\`
to true. A grace period or scrub interval that is already in the file is kept. Run it on every trusted server. Only
--rebalance needs a restart. Then follow the repairs with \`pinswarm health replication\`.

To turn repair off again, set \`cluster.replication.repair\` to false.`,
      run: async (context) =>
        await (await import('./config/replication-enable.ts')).enableReplication(context, context.flags)
    })
  }
})

const rewards = command({
  summary: 'Pay the owners of machines for verified storage',
  commands: {
    init: command({
      summary: 'Make this server the payer and auditor, and write rewards.json',
      flags: {
        rate: required('amount', 'payment per TiB and day, such as 0.08'),
        pool: required('amount', 'maximum total payment per day, such as 10'),
        unit: required('name', 'currency of both amounts, such as EUR'),
        onlyThisPeerPins: toggle('set `consensus.crdt.trusted_peers` to this server only'),
        statements: toggle('pay by monthly statements instead of daily payout files'),
        minimumPayout: optional('amount', 'smallest payment in a statement, such as 5; implies --statements')
      },
      run: async (context) => await (await import('./config/rewards-init.ts')).rewardsInit(context, context.flags)
    })
  }
})

const config = command({
  summary: 'Check, back up, restore or export the configuration',
  commands: {
    backup: command({
      summary: "Save this server's keys, settings and jobs in an encrypted recovery file",
      usage: '<FILE>',
      minArguments: 1,
      flags: {
        encryptTo: repeated(
          'age1…|file',
          'encrypt to this age public key, or to those in this file; can be repeated (required)'
        ),
        force: toggle('replace FILE if it exists')
      },
      examples: [['config backup attic.age --encrypt-to age1ql3z…', 'use a public key from `pinswarm keygen`']],
      notes:
        `The file has the identity, the manager key, the member list, the configuration, the jobs and the IPNS keys. It has no
files of the cluster, which \`pinswarm backup\` saves. The server may be running. The \`age\` program can decrypt the file.`,
      run: async (context) =>
        await (await import('./config/backup.ts')).configBackup(context, context.args[0] ?? '', context.flags)
    }),
    restore: command({
      summary: 'Set up this machine from the recovery file of a lost or stolen server',
      usage: '<FILE>',
      minArguments: 1,
      flags: {
        identity: repeated('file', 'decrypt with the age keys in this file; can be repeated (required)', 'i'),
        stolen: toggle('do not ask: someone else may have the old machine, or it may run again'),
        notStolen: toggle('do not ask: the old machine is destroyed or erased')
      },
      examples: [['config restore attic.age --identity key.txt', 'ask whether the machine was stolen, and restore it']],
      notes:
        `A stolen server gets a new identity and new API passwords. A stolen manager also gets a new manager key, with which it
revokes the old machine and closes the cluster. Any other server returns as it was saved.

The command only writes the configuration folder, which must not have a server yet. It then prints the steps that remain.
The exit code is 1 if those include revoking the stolen machine. If it is interrupted, run it again.`,
      run: async (context) =>
        await (await import('./config/restore.ts')).configRestore(context, context.args[0] ?? '', context.flags)
    }),
    check: command({
      summary: 'Report the errors and warnings of the configuration, without starting pinswarm',
      flags: { resync: toggle('check for `daemon --resync`') },
      examples: [['config check --resync', 'before replacing a Go peer, check that `daemon --resync` would start']],
      notes:
        `Each line has the key, the problem, the value (unless it may be a secret), and the file or CLUSTER_* environment
variable that sets it. The exit code is 1 if pinswarm would refuse to start, and 0 otherwise. The check also works while
a pinswarm or Go peer is running in the folder.`,
      run: async (context) => await (await import('./config/check.ts')).configCheck(context, context.flags)
    }),
    export: command({
      summary: 'Print a service.json for migrating back to a Go peer',
      flags: { for: withDefault('go', text('go', 'target implementation')), file: outputFile },
      examples: [
        ['state export -f pins.json', 'export the pinset, for `state import` on the Go peer'],
        [
          'config export --for go -f go-folder/service.json',
          'export the configuration; also copy identity.json and peerstore'
        ]
      ],
      notes:
        `The output contains the cluster secret. Environment variables are not applied. LevelDB is replaced with Pebble, because
a Go peer must not open pinswarm's store. Keys and listeners that Go does not support are omitted. A configuration with
the embedded IPFS node (\`ipfs_connector.helia\`) is rejected, because a Go peer would silently use the IPFS node at port
5001.`,
      run: async (context) => await (await import('./config/export.ts')).configExport(context, context.flags)
    }),
    template: command({
      summary: 'Print the configuration to publish for followers',
      examples: [['config template > template.json', 'write the file for `ipfs-cluster-follow NAME init URL`']],
      notes:
        `The template contains the cluster secret, so publishing it makes all files public. It has only the keys that a
follower needs, and no credentials, private keys, webhooks, paths or payout address. It works for Go followers too.

The command refuses if the cluster uses Raft, trusts all machines, is closed, or has no public address. For followers in a
private network, set cluster.announce_multiaddress. The public addresses of trusted servers in cluster.peer_addresses are
included too. Publish a new template after you change the secret, the addresses or the trusted machines.`,
      run: async (context) => await (await import('./config/template.ts')).configTemplate(context)
    })
  }
})

/** The commands that `pinswarm` provides without the prefix `service`. */
export const folderCommands = { secret, token, config, state: stateCommand, store: storeCommand }

export const serviceProgram: Program<ServiceContext> = {
  name,
  version: `${name} version ${version}`,
  summary: 'Run a server, which shares a pinset with other machines and stores its copies in IPFS',
  flags: {
    ...commonFlags,
    force: toggle('no effect; accepted for compatibility. Commands have their own --force', 'f'),
    version: versionFlag
  },
  hasExtendedSyntax: true,
  ignoresArguments: true,
  notes: 'Global options must precede the command.',
  commands: {
    init,
    daemon,
    invite: inviteCommand,
    join: command({
      ...joinDefinition,
      summary: 'Join a cluster permanently',
      run: async (context) => {
        await (await import('./join/join.ts')).join(context, context.args[0], context.flags)
      }
    }),
    state: stateCommand,
    store: storeCommand,
    secret,
    identity,
    'member-list': memberList,
    token,
    replication,
    rewards,
    config,
    completion: command({
      ...completionHelp(name),
      summary: 'Print a shell completion script',
      minArguments: 1,
      run: async ({ args: [shell = ''], out }) =>
        out(await doing('generating the completion script', async () => await completionScript(shell, serviceProgram)))
    }),
    version: command({ summary: 'Print the version', run: ({ out }) => Promise.resolve(out(`${version}\n`)) })
  }
}
