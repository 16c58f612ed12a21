/** The advice for commands that `pinswarm` lacks, if a command with a similar name is missing or would be wrong. */

/** Each row has the commands that a user may try, separated by commas, and the advice for them. */
const rows: ReadonlyArray<readonly [commands: string, advice: string]> = [
  [
    'start, run, serve, up',
    "To start the server, run pinswarm without a command. To start it in the background, use 'autostart on'"
  ],
  [
    'stop, down, shutdown, kill, quit',
    "To stop the server, press Ctrl-C in its terminal. If it runs in the background, use 'autostart off'"
  ],
  [
    'restart, autostart restart',
    "To restart the server, press Ctrl-C in its terminal, and start it again. If it runs in the background, use 'autostart on'"
  ],
  [
    'log, logs, autostart log, autostart logs, health log, health logs',
    "The server logs to its terminal, or to the file that 'autostart status' names. For past events, use 'health history'. For the versions of a name, use 'name log'"
  ],
  [
    'history, versions, name history',
    "For the versions of a name, use 'name log'. For past events, use 'health history'"
  ],
  [
    'repair, fix, health repair, ipfs repair',
    "To see what is wrong, use 'status'. To retry failed copies, use 'recover'. To find and repair damaged files, use 'ipfs verify --repair'"
  ],
  [
    'check, verify, doctor, test, health check, health status',
    "To check that the files are safe, use 'status'. To check their content, use 'ipfs verify'. To check a backup, use 'backup --verify'"
  ],
  [
    'undelete, undo, unremove, revert, trash, bin, pin undelete, name undelete',
    "To bring back removed files, use 'pin restore'. For a file in a name, use 'name restore'. For a backup, use 'restore'"
  ],
  [
    'update, push, pull',
    "To send and receive the changes of a folder, use 'sync'. To only send them, use 'publish', and to only receive them, 'get --update'"
  ],
  ['upgrade', 'To upgrade pinswarm, install the new release with npm, and restart the server. See docs/upgrade.md'],
  [
    'uninstall, reset',
    "To stop the background server, use 'autostart off'. To uninstall pinswarm or delete a cluster, see docs/troubleshooting.md"
  ],
  ['leave, peers leave', "To retire a machine, use 'peers drain' and then 'peers rm'"],
  [
    'clean, cleanup, purge, prune',
    "To remove files, use 'rm'. Their content stays in the bin until the space is needed"
  ],
  ['import', "To add files, use 'add'. To move from kubo or a pinning service, use 'import-kubo' or 'pin import'"],
  ['export', "To download files, use 'get'. To copy all of them, use 'backup'"],
  [
    'init, setup, new, create',
    "The first start creates a cluster: run pinswarm without a command. To enter one, use 'join'"
  ],
  [
    'move, rename, name move, name rename',
    "To rename a path in a name, use 'name mv'. To rename a file, use 'pin set'"
  ],
  ['unpublish', "To end the public access, use 'unshare'. To remove a name, use 'rm'"],
  ['revoke', "To end a link, use 'unshare'. For a token, use 'token revoke'. For a machine, use 'peers rm'"],
  ['encrypt, decrypt', "Create a key with 'keygen'. Then use 'publish --encrypt-to' and 'get --identity'"],
  ['jobs add, jobs create, schedule', "To create a job, add --every to 'publish' or 'backup'"],
  ['link, links', "Did you mean 'share'?"],
  ['config set, settings change', "Did you mean 'settings set'?"],
  ['config show, config get, settings get', "Did you mean 'settings show'?"],
  ['name share', "Did you mean 'share'?"],
  ['name get', "Did you mean 'get'?"],
  ['name cat', "Did you mean 'cat'?"],
  ['name publish', "Did you mean 'publish'?"],
  ['name add', "Did you mean 'publish' or 'name put'?"],
  ['peers add, peers invite', "Did you mean 'invite'?"],
  ['peers join, connect', "Did you mean 'join'?"]
]

export const commandAdvice: ReadonlyMap<string, string> = new Map(
  rows.flatMap(([commands, advice]) => commands.split(', ').map((command) => [command, advice] as const))
)
