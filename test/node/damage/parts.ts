/**
 * The fault table: everything that a server stores, and the outcome of each fault. `expectations.ts` has what holds in
 * every cell. docs/reference/recovery.md has the same table for operators.
 */
import { leavesOf, type StoredFile } from './files.ts'
import {
  addAgain,
  expectBackupFails,
  type Outcome,
  type Part,
  pinListedBy,
  recoverRaft,
  remove,
  restore,
  start,
  type Step
} from './outcomes.ts'

const database = (folder: string): readonly string[] => [
  `${folder}/{CURRENT,LOCK,LOG,LOG.old,RUNNING,MANIFEST-*,*.log,*.ldb,*.dbtmp}`,
  `${folder}/lost/*`
]
const disk = (folder: string): readonly string[] => [`${folder}/{*.car,.probe}`]
const leaf = (name: string): { at: Buffer } => ({ at: leavesOf(name)[1] ?? Buffer.of() })
/** The end of a CID is random, so a compressed table has it as text. */
const pinRecord = (folder: string) => ([first]: readonly StoredFile[]) => ({
  in: `${folder}/*.ldb`,
  at: Buffer.from(String(first?.cid).slice(-20, -8))
})
const table = (folder: string) => ({ in: `${folder}/*.ldb`, at: /(?<=^.{100}).{200}/s })
const pemKey = { at: /(?<=PRIVATE KEY-----\n.{50}[^a-z]*)[a-z]/ }
const expiryYear = { at: /(?<="expires_at": ?"20)\d\d/ }

const harmless: Outcome = {}
const neverChanges = 'it never changes'
const refused = (says: RegExp, ...remedy: Step[]): Outcome => ({ refuses: true, says, remedy })
const reported = (says: RegExp, ...remedy: Step[]): Outcome => ({ says, remedy })
const notWritable = (name: string): Outcome => ({ says: new RegExp(`${name}.*Make it writable`) })
const writeDenied = (name: string): Outcome => ({ says: new RegExp(`${name}.*Check the owner and the permissions`) })
const notWritableAtStart = (name: string): Outcome => ({ ...notWritable(name), refuses: true })

const accept = 'service store accept'
const repair = 'state crdt repair'
const pinOrphans = pinListedBy('ipfs verify')
const giveUp = 'health sync --give-up'
const pinUnclaimed = pinListedBy('ipfs unclaimed')
const forgetSecondDisk = 'service store disk forget $ROOT/second-disk'
const addSecondDisk = 'service store disk add --force $ROOT/second-disk'

const lostChanges = /leveldb has lost .*ipfs verify/
const lostPins = /alert: The pinset of subject has lost changes.*ipfs verify.*health sync --give-up/
const badTable = /leveldb is damaged: .* failed checksum verification.*state crdt repair/
const damagedRaftLog = /the Raft log of this server is damaged.*state export.*not a majority, see "Recover/
const noStoreId = /has no store ID. Mount the right disk, or run .* (accept|disk forget)/
const otherStoreId = /belongs to another store. Mount the right disk, or run .* (accept|disk forget)/
const noList = /members-.*is missing.*Copy that file.*member-list new/
const restoreList: Step = async (context) => await context.restore(['members-*.json'])
const noCopy = /no reachable copy/
const corruptBlock: Outcome = {
  foundBy: 'ipfs verify --full',
  manual: 'only when the block is read',
  says: /do not match the CID.*Run the command again with --repair/s,
  remedy: [addAgain]
}
const damagedTokens: Outcome = {
  foundBy: 'token ls',
  says: /tokens(?:\/\w\w)?.json is damaged.*checksum. Delete it/,
  remedy: [remove, 'token create ana --scope admin']
}
const localRevocations = ['admin.token', 'invite.token', 'password'] as const
const olderCopy = 'An older copy cannot be detected'

const keysAndLists: readonly Part[] = [{
  name: 'configuration',
  paths: ['service.json'],
  flip: { at: /(?<="secret": ")[\da-f]{64}/ },
  guardsAccess: true,
  missing: refused(/service.json: is missing.*Restore it/, restore),
  older: { manual: olderCopy, returns: ['password'] },
  flipped: {
    lone: { manual: 'A flipped bit that leaves a valid value' },
    pair: reported(/different cluster secret/, restore)
  },
  unwritable: notWritable('service.json')
}, {
  name: 'identity',
  paths: ['identity.json'],
  flip: { at: /(?<="private_key": ".{10}[^a-z]*)[a-z]/ },
  missing: refused(/identity.json: no such file.*Restore it/, restore),
  older: neverChanges,
  flipped: refused(/identity.json.*Restore it/, restore),
  unwritable: harmless
}, {
  name: 'manager key',
  paths: ['manager.key'],
  flip: { at: /(?<=^.{10}[^a-z]*)[a-z]/ },
  guardsAccess: true,
  missing: reported(/manager.key is missing.*peers manage/, restore),
  older: neverChanges,
  flipped: reported(/manager.key.* is damaged. Copy it/, restore),
  unwritable: harmless
}, {
  name: 'member list',
  paths: ['members-*.json'],
  flip: { at: /(?<="value":"revoked"[^}]*"number":)\d{13}|\d{13}(?=[^}]*"value":"revoked")/ },
  guardsAccess: true,
  missing: harmless,
  older: harmless,
  flipped: reported(/members-\w+.json was damaged, and has been replaced/),
  unwritable: notWritable('members-')
}, {
  name: 'tokens',
  paths: ['tokens.json'],
  flip: expiryYear,
  guardsAccess: true,
  missing: { manual: 'Its tokens stop working' },
  older: harmless,
  flipped: damagedTokens,
  unwritable: writeDenied('tokens.json')
}, {
  name: 'upload tokens',
  paths: ['upload-tokens/*.json'],
  flip: { at: /(?<="max_bytes":)[1-9]/ },
  guardsAccess: true,
  missing: { manual: 'Its tokens stop working' },
  older: harmless,
  flipped: damagedTokens,
  unwritable: writeDenied('upload-tokens')
}, {
  name: 'local tokens',
  paths: ['{admin,invite}.token'],
  flip: { in: 'admin.token', at: /[\w-]{43}(?=\n)/ },
  guardsAccess: true,
  missing: harmless,
  older: { manual: olderCopy, returns: ['admin.token', 'invite.token'] },
  flipped: harmless,
  unwritable: harmless
}, {
  name: 'invitations',
  paths: ['invitations.json'],
  flip: { at: /(?<="joined": \[\s*"12D3KooW.{10})[1-9A-HJ-NP-Za-km-z]{10}/ },
  guardsAccess: true,
  missing: { manual: 'Its invitations stop working' },
  older: reported(/invitations.json is older than the member list.*Create new ones/),
  flipped: reported(/invitations.json is damaged.*Create new ones/),
  unwritable: notWritable('invitations.json')
}, {
  name: 'peerstore',
  paths: ['peerstore'],
  flip: { at: /(?<=12D3KooW.{10})[1-9A-HJ-NP-Za-km-z]{10}/ },
  missing: harmless,
  older: harmless,
  flipped: { lone: 'it is empty', pair: harmless },
  unwritable: harmless
}, {
  name: 'certificate of the join page',
  setup: 'files',
  paths: ['join-page.pem'],
  flip: pemKey,
  missing: harmless,
  older: neverChanges,
  flipped: harmless,
  unwritable: harmless
}, {
  name: 'certificate for WebRTC',
  setup: 'files',
  paths: ['webrtc-direct.pem'],
  flip: { at: /(?<=PRIVATE KEY-----\n.{64}\n.{40}[^a-z]*)[a-z]/ },
  missing: harmless,
  older: neverChanges,
  flipped: refused(/webrtc-direct.pem is damaged. Delete it/, remove),
  unwritable: harmless
}]

const pinsetAndLedger: readonly Part[] = [{
  name: 'pinset and private links',
  paths: ['leveldb'],
  contains: database('leveldb'),
  flip: table('leveldb'),
  guardsAccess: true,
  missing: { lone: reported(lostPins, expectBackupFails, pinOrphans, giveUp), pair: reported(lostChanges) },
  older: {
    lone: { ...reported(lostPins, expectBackupFails, pinOrphans, giveUp), returns: ['link', 'removed file'] },
    pair: reported(lostChanges)
  },
  flipped: { lone: refused(badTable, repair, pinOrphans, giveUp), pair: refused(badTable, repair) },
  unwritable: notWritableAtStart('leveldb')
}, {
  name: 'latest changes of the pinset',
  paths: ['leveldb/*.log'],
  flip: ([...files]) => ({ at: Buffer.from(files.at(-1)?.cid.multihash.digest ?? []) }),
  missing: {
    lone: refused(/log file is missing.*state crdt repair/, repair, pinOrphans, giveUp),
    pair: refused(/log file is missing.*state crdt repair/, repair)
  },
  older: 'an older log has another name, so this is the same as a missing one',
  flipped: { lone: reported(lostPins, expectBackupFails, pinOrphans, giveUp), pair: reported(lostChanges) },
  unwritable: 'after a failed write, the database starts a new log'
}, {
  name: 'counter of the pinset',
  paths: ['leveldb.counter'],
  flip: { at: /\d+/ },
  missing: harmless,
  older: harmless,
  flipped: harmless,
  unwritable: harmless
}, {
  name: 'Raft folder',
  setup: 'raft',
  paths: ['raft'],
  contains: [],
  missing: {
    lone: refused(/its log is missing.*state cleanup/, 'state cleanup --force', pinOrphans),
    pair: refused(/lost its Raft log.*A majority of the members/s, recoverRaft)
  },
  older: {
    lone: { manual: 'Do not restore it', returns: ['removed file'], remedy: [pinOrphans] },
    pair: harmless
  },
  flipped: 'see its parts',
  unwritable: notWritableAtStart('raft')
}, {
  name: 'Raft log',
  setup: 'raft',
  paths: ['raft/log'],
  contains: [...database('raft/log'), 'raft/LOST-WRITES'],
  flip: { in: 'raft/log/*.log', at: /(?<=^.{20}).{40}/s },
  missing: refused(damagedRaftLog, recoverRaft),
  older: refused(damagedRaftLog, recoverRaft),
  flipped: refused(damagedRaftLog, recoverRaft),
  unwritable: notWritableAtStart('raft/log')
}, {
  name: 'Raft pinset',
  setup: 'raft',
  paths: ['raft/pinset'],
  contains: database('raft/pinset{,.damaged}'),
  flip: table('raft/pinset'),
  missing: harmless,
  older: harmless,
  flipped: reported(/pinset is damaged. Rebuilding/),
  unwritable: notWritableAtStart('raft/pinset')
}, {
  name: 'Raft snapshots',
  setup: 'raft',
  paths: ['raft/snapshots'],
  contains: ['raft/snapshots/*.snapshot'],
  flip: { in: 'raft/snapshots/*', at: /.+/s },
  missing: harmless,
  older: harmless,
  flipped: harmless,
  unwritable: harmless
}, {
  name: 'Raft membership',
  setup: 'raft',
  paths: ['raft-standing'],
  flip: { at: /[a-z]+/ },
  missing: harmless,
  older: neverChanges,
  flipped: harmless,
  unwritable: harmless
}, {
  name: 'private links with Raft',
  setup: 'raft',
  paths: ['leveldb'],
  contains: [],
  flip: table('leveldb'),
  guardsAccess: true,
  missing: reported(lostChanges),
  older: { lone: { says: lostChanges, returns: ['link'] }, pair: reported(lostChanges) },
  flipped: refused(badTable, repair),
  unwritable: notWritableAtStart('leveldb')
}, {
  name: 'ledger',
  setup: 'rewards',
  paths: ['leveldb'],
  contains: [],
  flip: table('leveldb'),
  guardsAccess: true,
  // A reader is not trusted, so it cannot confirm that the pinset is complete.
  missing: { lone: reported(lostPins, expectBackupFails, pinOrphans, giveUp), pair: reported(lostPins, giveUp) },
  older: {
    lone: { ...reported(lostPins, expectBackupFails, pinOrphans, giveUp), returns: ['link', 'removed file'] },
    // The other server is a reader, so the payer takes the signed ledger and pinset from it, but no links.
    pair: { says: lostPins, manual: 'Only a trusted server sends private links', returns: ['link'], remedy: [giveUp] }
  },
  flipped: { lone: refused(badTable, repair, pinOrphans, giveUp), pair: refused(badTable, repair, start, giveUp) },
  unwritable: notWritableAtStart('leveldb')
}, {
  name: 'terms of the rewards',
  setup: 'rewards',
  paths: ['rewards.json'],
  contains: ['rewards.json', 'rewards.old-*.json'],
  flip: { at: /(?<="poolMicro": )[1-9]/ },
  missing: {
    lone: { foundBy: 'rewards resume', says: /rewards.json was missing/ },
    pair: reported(/rewards.json was missing/)
  },
  older: { manual: 'is signed like an edit' },
  flipped: { manual: 'is signed like an edit' },
  unwritable: harmless
}, {
  name: 'payout files',
  setup: 'rewards',
  paths: ['rewards'],
  contains: ['rewards/{*,.*}/*'],
  flip: { in: 'rewards/*/*', at: /\d+/ },
  missing: harmless,
  older: harmless,
  flipped: { manual: 'rewards verify' },
  unwritable: harmless
}]

const embeddedStore: readonly Part[] = [{
  name: 'pin records',
  paths: ['helia/records'],
  contains: database('helia/records'),
  flip: pinRecord('helia/records'),
  missing: reported(noStoreId, accept),
  older: harmless,
  flipped: harmless,
  unwritable: notWritableAtStart('records')
}, {
  name: 'index',
  paths: ['helia/index'],
  contains: database('helia/index'),
  flip: table('helia/index'),
  missing: harmless,
  older: harmless,
  flipped: harmless,
  unwritable: notWritableAtStart('index')
}, {
  name: 'first disk',
  paths: ['helia/blocks/packs'],
  contains: disk('helia/blocks/packs'),
  flip: { in: 'helia/blocks/packs/*.car', ...leaf('late-1') },
  missing: reported(noStoreId, 'service store disk forget $ROOT/subject/helia/blocks/packs', addAgain),
  older: reported(noCopy, addAgain),
  flipped: corruptBlock,
  unwritable: reported(/alert: A disk .*blocks\/packs/)
}, {
  name: 'second disk',
  paths: ['../second-disk'],
  contains: disk('../second-disk'),
  flip: { in: '../second-disk/*.car', ...leaf('early-2') },
  missing: reported(noStoreId, forgetSecondDisk, addAgain),
  older: { lone: reported(noCopy, addAgain), pair: harmless },
  flipped: corruptBlock,
  unwritable: harmless
}, {
  name: 'counters of the disks',
  paths: ['{../second-disk,helia/blocks,helia/blocks/packs}/counter-*'],
  missing: harmless,
  older: harmless,
  flipped: 'they are empty',
  unwritable: harmless
}, {
  name: 'locks of the disks',
  paths: ['{../second-disk,helia/blocks/packs}/.lock'],
  contains: database('{../second-disk,helia/blocks,helia/blocks/packs}/.lock'),
  flip: { in: '../second-disk/.lock/MANIFEST-*', at: /.+/s },
  missing: harmless,
  older: harmless,
  flipped: harmless,
  unwritable: harmless
}, {
  name: 'list of disks',
  paths: ['helia/disks.json'],
  flip: { at: /(?<=second-d)[a-z]{3}/ },
  missing: reported(noCopy, addSecondDisk),
  older: neverChanges,
  flipped: reported(noStoreId, restore),
  unwritable: harmless
}, {
  name: 'report on the disks',
  paths: ['helia/disks-report.json'],
  flip: { at: /\d+/ },
  missing: harmless,
  older: harmless,
  flipped: harmless,
  unwritable: harmless
}, {
  name: "store ID in the server's folder",
  paths: ['store-id'],
  flip: { at: /[\da-f]{32}/ },
  missing: harmless,
  older: neverChanges,
  flipped: reported(otherStoreId, accept),
  unwritable: harmless
}, {
  name: 'store ID of the databases',
  paths: ['helia/records/store-id'],
  contains: ['helia/{records,pins}/store-id'],
  flip: { at: /[\da-f]{32}/ },
  missing: reported(noStoreId, accept),
  older: neverChanges,
  flipped: reported(otherStoreId, accept),
  unwritable: harmless
}, {
  name: 'store ID of a disk',
  paths: ['../second-disk/store-id'],
  contains: ['{../second-disk,helia/blocks,helia/blocks/packs}/store-id'],
  flip: { at: /[\da-f]{32}/ },
  missing: reported(/has no store ID.*disk add --force/, addSecondDisk),
  older: neverChanges,
  flipped: reported(/belongs to another store.*disk add --force/, addSecondDisk),
  unwritable: harmless
}, {
  name: 'marker of the pack format',
  paths: ['helia/pins'],
  flip: { at: /.+/ },
  missing: harmless,
  older: neverChanges,
  flipped: harmless,
  unwritable: harmless
}, {
  name: 'identity of the IPFS node',
  paths: ['helia/identity.json'],
  flip: { at: /(?<="private_key": ".{10}[^a-z]*)[a-z]/ },
  missing: harmless,
  older: neverChanges,
  flipped: refused(/identity.json.*Delete it/, remove),
  unwritable: harmless
}, {
  name: 'block files',
  setup: 'files',
  paths: ['helia/blocks'],
  contains: ['helia/blocks/{??/b*,.probe}'],
  flip: { in: 'helia/blocks/??/*', ...leaf('late-1') },
  missing: reported(noStoreId, accept, addAgain),
  older: reported(noCopy, addAgain),
  flipped: corruptBlock,
  unwritable: reported(/alert: (The storage|A disk).*(not writable|helia\/blocks)/)
}, {
  name: 'size of the block files',
  setup: 'files',
  paths: ['helia/blocks/size'],
  flip: { at: /^[1-9]/ },
  missing: harmless,
  older: harmless,
  flipped: harmless,
  unwritable: 'it exists only while the server is stopped'
}, {
  name: 'pin records and small blocks',
  setup: 'files',
  paths: ['helia/pins'],
  contains: database('helia/pins'),
  flip: pinRecord('helia/pins'),
  missing: reported(noStoreId, accept, addAgain),
  older: reported(noCopy, addAgain),
  flipped: harmless,
  unwritable: notWritableAtStart('pins')
}]

/** Several parts at once. The second disk stays as it is. */
const folders: readonly Part[] = [{
  name: 'folder of the store',
  paths: ['helia'],
  contains: [],
  missing: reported(noStoreId, accept, addSecondDisk, addAgain),
  older: reported(noCopy, addAgain),
  flipped: 'see its parts',
  unwritable: notWritableAtStart('helia')
}, {
  name: 'all but the keys and the configuration',
  paths: ['!(service.json|identity.json|manager.key)'],
  contains: [],
  guardsAccess: true,
  missing: {
    lone: refused(noList, 'service member-list new', start, addSecondDisk, addAgain),
    pair: refused(noList, restoreList, start, addSecondDisk, addAgain)
  },
  older: 'see the folder of the server',
  flipped: 'see its parts',
  unwritable: 'see the folder of the server'
}, {
  name: 'folder of the server',
  paths: ['../subject'],
  contains: [],
  guardsAccess: true,
  missing: 'without its identity, it is another server',
  older: {
    lone: {
      manual: olderCopy,
      says: /ipfs unclaimed/,
      returns: [
        ...localRevocations,
        'token',
        'upload token',
        'cancelled invitation',
        'machine',
        "revoked machine's invitation",
        'link',
        'removed file'
      ],
      remedy: [pinUnclaimed, addAgain]
    },
    pair: { manual: olderCopy, says: noCopy, returns: localRevocations, remedy: [addAgain] }
  },
  flipped: 'see its parts',
  unwritable: notWritableAtStart('subject')
}]

export const parts: readonly Part[] = [...keysAndLists, ...pinsetAndLedger, ...embeddedStore, ...folders]

/** What a server stores besides, and why it has no cells. */
const withoutCells = {
  '{api,cluster.lock,tokens.lock,tokens.lock.*,**/*.tmp}': 'It exists only while the server or a command runs',
  'revoked/*': 'A running server moves it to its database within seconds',
  'invitation.used': 'Only a repeated `join` reads it',
  'state-reset': 'Only `state cleanup` and `state import` write it',
  'rewards-first-start': 'It exists only until the first terms are signed',
  '{before-join-*,raft.old.*}/**': 'It is a backup, which no server reads',
  '**/reserve': 'It has no content, and exists only in a store of more than 64 MiB',
  'helia/dht-servers': 'It is a cache of addresses on the public network, which this test must not contact'
}

export const knownPaths: readonly string[] = [
  ...parts.flatMap(({ paths, contains = paths }) => contains),
  ...Object.keys(withoutCells)
]
