/** The command tree of `ipfs-cluster-ctl`. Each command is loaded on demand, so that the program starts quickly. */
import { version } from '../../../src/base/version.ts'
import type { Command, Definition, Program } from '../cli/command.ts'
import type { CtlContext } from './command.ts'
import { globalFlags } from './flags/globals.ts'

const lazy = (summary: string, load: () => Promise<Definition<CtlContext>>): Command<CtlContext> => ({ summary, load })
/** Declares a command that a closed pipe may end, because it only prints. */
const printing: typeof lazy = (summary, load) => ({ summary, load, onlyPrints: () => true })

export const ctlProgram: Program<CtlContext> = {
  name: 'ipfs-cluster-ctl',
  version: `ipfs-cluster-ctl version ${version}`,
  summary: 'Manage a cluster through the REST API of one of its machines',
  flags: globalFlags,
  showsGroupHelpOnFlag: true,
  examples: [
    ['add photo.jpg', 'add a file, and return once all of its copies are stored'],
    ['pin ls', 'list the files'],
    ['status --filter error', 'show failed files and the affected machines'],
    ['--host /ip4/10.0.0.5/tcp/9094 peers ls', 'contact another machine'],
    ['--enc json id', 'print JSON']
  ],
  notes: `Global options must precede the command.

Exit codes: 0 success; 1 invalid usage, connection failure or partial failure; 2 API error; 3 unknown command;
4 damage remains (\`ipfs verify\`) or files have too few copies (\`health replication\`), or an alert is active
(\`health problems\`); 62 --wait-timeout expired; 125 cancelled.`,
  commands: {
    id: lazy('Show information about the contacted machine', async () => (await import('./commands/id.ts')).id),
    peers: {
      summary: 'List and remove machines, and set their roles',
      commands: {
        ls: printing('List the machines of the cluster', async () => (await import('./commands/peers/ls.ts')).peersLs),
        drain: lazy(
          'Move all files of a machine to other machines',
          async () => (await import('./commands/peers/drain.ts')).peersDrain
        ),
        rm: lazy(
          'Remove a machine from the cluster, or revoke it',
          async () => (await import('./commands/peers/rm.ts')).peersRm
        ),
        set: lazy(
          'Make a machine a member or a reader',
          async () => (await import('./commands/peers/roles.ts')).peersSet
        ),
        mode: lazy(
          'Show or set the rights of unlisted machines',
          async () => (await import('./commands/peers/roles.ts')).peersMode
        ),
        manage: lazy(
          'Create or replace the key of the member list',
          async () => (await import('./commands/peers/roles.ts')).peersManage
        )
      }
    },
    add: lazy('Add files and directories, and pin them', async () => (await import('./commands/add.ts')).add),
    publish: lazy(
      'Store a new version of a folder or website',
      async () => (await import('./publish/publish.ts')).publish
    ),
    sync: lazy('Keep a folder the same on several computers', async () => (await import('./sync/sync.ts')).sync),
    name: {
      summary: 'List, compare, edit and roll back published versions',
      commands: {
        ls: printing('List the names', async () => (await import('./name/list.ts')).ls),
        log: printing('List the versions of a name', async () => (await import('./name/list.ts')).log),
        diff: printing(
          'List the changes between two versions',
          async () => (await import('./name/diff.ts')).diff
        ),
        put: lazy('Add a file or folder to a name', async () => (await import('./name/put.ts')).put),
        mv: lazy('Move or rename a path in a name', async () => (await import('./name/change.ts')).mv),
        restore: lazy(
          'Put a removed or overwritten path back',
          async () => (await import('./name/restore.ts')).restore
        ),
        rollback: lazy(
          'Make an earlier version current again',
          async () => (await import('./name/change.ts')).rollback
        ),
        set: lazy('Change the settings of a name', async () => (await import('./name/change.ts')).set),
        unlock: lazy(
          'Use the hidden file names of a name on this computer',
          async () => (await import('./name/unlock.ts')).unlock
        ),
        unshare: lazy(
          'End the public access to a name',
          async () => (await import('./commands/share/unshare.ts')).nameUnshare
        ),
        rm: lazy(
          'Remove a name, one of its versions, or a path in it',
          async () => (await import('./name/change.ts')).rm
        )
      }
    },
    ls: printing('List and search files and folders', async () => (await import('./commands/ls.ts')).ls),
    get: lazy('Download a file or directory', async () => (await import('./commands/get.ts')).get),
    cat: printing('Print the contents of files', async () => (await import('./commands/cat.ts')).cat),
    rm: lazy('Remove files and published names', async () => (await import('./commands/pin/rm.ts')).rm),
    share: lazy(
      'Create public or private links to files',
      async () => (await import('./commands/share/share.ts')).share
    ),
    unshare: lazy('End public and private links', async () => (await import('./commands/share/unshare.ts')).unshare),
    deny: lazy('Take a file down on every gateway', async () => (await import('./takedown/deny.ts')).deny),
    erase: lazy(
      'Delete a file from all versions and machines',
      async () => (await import('./takedown/erase.ts')).erase
    ),
    account: lazy(
      'Show the usage and the quota of an upload token',
      async () => (await import('./commands/account.ts')).account
    ),
    keygen: lazy('Create a key for encrypted files', async () => (await import('./commands/keygen.ts')).keygen),
    backup: lazy('Copy all files into a folder', async () => (await import('./backup/backup.ts')).backup),
    restore: lazy('Bring back the files of a backup', async () => (await import('./backup/restore.ts')).restore),
    jobs: {
      summary: 'List, run and remove the commands that --every repeats',
      defaultCommand: 'ls',
      commands: {
        ls: printing('List the jobs of this machine', async () => (await import('./jobs/commands.ts')).ls),
        run: lazy('Run a job now', async () => (await import('./jobs/commands.ts')).run),
        log: printing('Print the output of the last run', async () => (await import('./jobs/commands.ts')).log),
        rm: lazy('Remove a job, and keep what it has stored', async () => (await import('./jobs/commands.ts')).rm)
      }
    },
    'import-kubo': lazy(
      'Copy the content of a kubo into the embedded store',
      async () => (await import('./import-kubo/command.ts')).importKubo
    ),
    pin: {
      summary: 'Manage the pinset',
      commands: {
        add: lazy('Pin a CID or path', async () => (await import('./commands/pin/add.ts')).pinAdd),
        rm: lazy('Unpin a CID or path', async () => (await import('./commands/pin/rm.ts')).pinRm),
        set: lazy('Change some options of files', async () => (await import('./commands/pin/set.ts')).pinSet),
        restore: lazy(
          'List or restore removed files',
          async () => (await import('./commands/pin/restore.ts')).pinRestore
        ),
        erase: lazy(
          'Delete the content of removed files now',
          async () => (await import('./commands/pin/erase.ts')).pinErase
        ),
        'accept-loss': lazy(
          'Give up the lost blocks of a file, and keep the rest',
          async () => (await import('./commands/pin/accept-loss.ts')).pinAcceptLoss
        ),
        import: lazy(
          'Import the files of a pinning service',
          async () => (await import('./commands/pin/import.ts')).pinImport
        ),
        update: lazy(
          'Pin new content with the options of an existing file',
          async () => (await import('./commands/pin/update.ts')).pinUpdate
        ),
        ls: printing('List the files', async () => (await import('./commands/pin/ls.ts')).pinLs)
      }
    },
    status: printing(
      'Show the status of files on each machine',
      async () => (await import('./commands/status.ts')).status
    ),
    recover: lazy(
      'Retry files that are in an error state',
      async () => (await import('./commands/recover.ts')).recover
    ),
    version: lazy(
      'Show the version of the contacted machine',
      async () => (await import('./commands/version.ts')).version
    ),
    health: {
      summary: 'Monitor the cluster',
      commands: {
        graph: printing(
          'Print a Graphviz graph of the connections between machines',
          async () => (await import('./commands/health/graph.ts')).healthGraph
        ),
        metrics: printing(
          'List the metric names, or the values of a metric',
          async () => (await import('./commands/health/metrics.ts')).healthMetrics
        ),
        alerts: printing(
          'List recent alerts, such as lost machines',
          async () => (await import('./commands/health/alerts.ts')).healthAlerts
        ),
        problems: lazy(
          'List the alerts that are still active',
          async () => (await import('./commands/health/history.ts')).healthProblems
        ),
        history: printing(
          'List past events, such as added files and outages',
          async () => (await import('./commands/health/history.ts')).healthHistory
        ),
        bandwidth: lazy(
          'Show network traffic by protocol',
          async () => (await import('./commands/health/bandwidth.ts')).healthBandwidth
        ),
        replication: lazy(
          'Check that every file has enough online holders',
          async () => (await import('./commands/health/replication.ts')).healthReplication
        ),
        retained: lazy(
          'List or unpin leftover copies of files that moved to other machines',
          async () => (await import('./commands/health/retained.ts')).healthRetained
        ),
        sync: lazy(
          'Show how far the pinset is synchronized',
          async () => (await import('./commands/health/sync.ts')).healthSync
        ),
        raft: lazy(
          'Show the Raft leader and the log position of each voter',
          async () => (await import('./commands/health/raft.ts')).healthRaft
        )
      }
    },
    settings: {
      summary: 'Show and change the settings of the contacted machine',
      commands: {
        show: lazy('Show the settings', async () => (await import('./commands/settings.ts')).show),
        set: lazy('Change settings without a restart', async () => (await import('./commands/settings.ts')).set),
        'test-webhook': lazy(
          'Send a test message to the alert webhook',
          async () => (await import('./commands/settings.ts')).testWebhook
        ),
        link: lazy(
          'Print a dashboard link with admin rights',
          async () => (await import('./commands/settings.ts')).link
        )
      }
    },
    ipfs: {
      summary: 'Maintain the IPFS nodes of the machines',
      commands: {
        gc: lazy(
          'Run garbage collection on every IPFS node',
          async () => (await import('./commands/ipfs-gc.ts')).ipfsGc
        ),
        verify: lazy(
          'Find and repair lost or damaged files',
          async () => (await import('./commands/ipfs-verify.ts')).ipfsVerify
        ),
        unclaimed: lazy(
          'List stored content that no record explains',
          async () => (await import('./commands/ipfs-unclaimed.ts')).ipfsUnclaimed
        )
      }
    },
    customers: {
      summary: 'Manage the accounts of the owners of upload tokens',
      defaultCommand: 'ls',
      commands: {
        ls: printing(
          'List the names, bytes and quota of each customer',
          async () => (await import('./customers/list.ts')).ls
        ),
        set: lazy(
          'Change the quota and the limits of an account',
          async () => (await import('./customers/change.ts')).set
        ),
        suspend: lazy(
          'Stop the uploads and the links of an account',
          async () => (await import('./customers/change.ts')).suspend
        ),
        resume: lazy('Lift the suspension of an account', async () => (await import('./customers/change.ts')).resume),
        rm: lazy('End an account, and remove its files', async () => (await import('./customers/change.ts')).rm),
        usage: lazy(
          'Print the byte-days and downloads of a month as CSV',
          async () => (await import('./customers/list.ts')).usage
        )
      }
    },
    rewards: {
      summary: 'Manage storage rewards',
      defaultCommand: 'status',
      commands: {
        status: lazy('Show reward rates and earnings', async () => (await import('./rewards/owners.ts')).status),
        admit: lazy(
          'Admit machines to the rewards program',
          async () => (await import('./rewards/membership.ts')).admit
        ),
        reject: lazy('Decline applicants', async () => (await import('./rewards/membership.ts')).reject),
        remove: lazy(
          'End the pay of a machine, and move its files',
          async () => (await import('./rewards/membership.ts')).remove
        ),
        decline: lazy(
          'Decline to store a file on this machine',
          async () => (await import('./rewards/decline.ts')).decline
        ),
        leave: lazy(
          'Hand over the files of this machine, and leave',
          async () => (await import('./rewards/membership.ts')).leave
        ),
        resume: lazy('Let a waiting payer sign again', async () => (await import('./rewards/resume.ts')).resume),
        page: lazy('Print a web page for applicants', async () => (await import('./rewards/page/command.ts')).page),
        vouch: lazy(
          'Declare that you also own another machine',
          async () => (await import('./rewards/owners.ts')).vouch
        ),
        audit: lazy('Send a storage challenge to a machine', async () => (await import('./rewards/owners.ts')).audit),
        report: lazy(
          'Show the earnings of each machine in an epoch',
          async () => (await import('./rewards/epochs.ts')).report
        ),
        balance: lazy(
          'Show the balance and the payments of a machine',
          async () => (await import('./rewards/statements.ts')).balance
        ),
        statement: lazy(
          'Issue or show a monthly statement',
          async () => (await import('./rewards/statements.ts')).statement
        ),
        statements: lazy('List the statements', async () => (await import('./rewards/statements.ts')).statements),
        paid: lazy('Mark a statement as paid', async () => (await import('./rewards/statements.ts')).paid),
        withhold: lazy(
          'Withhold the payments to an address',
          async () => (await import('./rewards/statements.ts')).withhold
        ),
        release: lazy(
          'Stop withholding the payments to an address',
          async () => (await import('./rewards/statements.ts')).release
        ),
        grant: lazy(
          'Pay epochs in which no auditor was running',
          async () => (await import('./rewards/statements.ts')).grant
        ),
        payout: lazy(
          'Print the payout file of a statement or an epoch',
          async () => (await import('./rewards/epochs.ts')).payout
        ),
        verify: lazy(
          'Verify an epoch, a statement or a payout file',
          async () => (await import('./rewards/epochs.ts')).verify
        )
      }
    },
    completion: lazy(
      'Print a shell completion script',
      async () => (await import('./commands/completion.ts')).completion(ctlProgram)
    )
  }
}
