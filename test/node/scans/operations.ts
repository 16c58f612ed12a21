/** An example of each route and of the everyday commands, and the operations that may read or write everything. */
import { join } from 'node:path'
import { ClusterClient } from '../../../src/api/client.ts'
import type { OperationName } from '../../../src/api/definitions/operations.ts'
import { encodeImport } from '../../../src/api/pin-import.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { each, rawBlock } from '../../contract/ipfs-connector.ts'
import { collect } from '../../contract/values.ts'
import { folderWith, type Request, type Server, uploadGrant } from './server.ts'

type Work = () => Promise<unknown>
/** Prepares what an operation acts on, and returns the operation. Only the operation is measured. */
export type Example = (server: Server) => Promise<Work>
type Text = string | ((server: Server) => string | Promise<string>)

/** Creates the values for the placeholders in a request or a command. */
const subjects: Readonly<Record<string, Exclude<Text, string>>> = {
  FILE: (server) => server.file(),
  FOLDER: (server) => server.folder(),
  LINK: (server) => server.link(),
  MEMBER: (server) => server.member(),
  NAME: (server) => server.name(),
  NEW: (server) => server.unique(),
  OUTPUT: (server) => join(server.local, server.unique()),
  SELF: (server) => server.peer.peerId.toString(),
  SHARED: (server) => server.name(undefined, true),
  TITLE: async (server) => {
    const name = server.unique()
    await server.file(name)
    return name
  },
  REMOVED: async (server) => {
    const cid = await server.file()
    await server.send(`DELETE /pins/${cid}`)
    return cid
  },
  TOKEN: async ({ client }) => (await client.tokens.create({ ...uploadGrant, owner: 'ana' })).id,
  INVITATION: async ({ send, idOf }) => idOf(await send('POST /invitations', { json: { role: 'reader' } }))
}

async function filled (server: Server, text: string): Promise<string> {
  for (const [word, create] of Object.entries(subjects)) {
    if (text.includes(`$${word}`)) text = text.replaceAll(`$${word}`, await create(server))
  }
  return text
}

const request = (line: string, json?: object, more: Request = {}): Example => async (server) => {
  const [path, body] = JSON.parse(await filled(server, JSON.stringify([line, json]))) as [string, object | null]
  return async () => await server.send(path, { ...more, ...body && { json: body } })
}
const refused = (status: number, line: string, json?: object): Example => request(line, json, { refused: status })
const command = (line: string): Example => async (server) => {
  const args = (await filled(server, line)).split(' ')
  return async () => await server.run(...args)
}

const upload = (given?: string): Example => async ({ client, unique, url }) => {
  const { token, owner } = await client.tokens.create({ ...uploadGrant, owner: given ?? unique() })
  const user = new ClusterClient({ url, credentials: { token } })
  // The first request after a change reads the changed token files.
  await user.names.get(`users/${owner}/none`)
  return async () => await user.names.publish(`users/${owner}/${unique()}`, 'text')
}

/** Sends a request as a new user who has one name. */
const asUser = (line: string): Example => async ({ client, unique, name, send }) => {
  const { token, owner } = await client.tokens.create({ ...uploadGrant, owner: unique() })
  const authorization = `Bearer ${token}`
  await name(`users/${owner}/a`)
  await send('GET /names', { authorization })
  return async () => await send(line, { authorization })
}

/** Sends a request about the account of a new user who has one name. */
const onAccount = (method: string, path = ''): Example => async ({ unique, name, send }) => {
  const owner = unique()
  await name(`users/${owner}/a`)
  return async () => await send(`${method} /accounts/${owner}${path}`)
}

/** The routes of other kinds of cluster, and the routes that would open a port on all addresses. */
export const unmeasured = /^(?:rewards|raft|joinPageEnable$)/
type Unmeasured = `rewards${string}` | `raft${string}` | 'joinPageEnable'

export const routes: Readonly<Record<Exclude<OperationName, Unmeasured>, Example>> = {
  id: request('GET /id'),
  version: request('GET /version'),
  peers: request('GET /peers'),
  members: request('GET /members'),
  peerAdd: request('POST /peers', { peer_id: '$SELF' }),
  peerRemove: refused(500, 'DELETE /peers/$MEMBER'),
  add: async (server) => async () => await collect(server.client.add(folderWith(server.unique()))),
  pins: request('GET /allocations'),
  pinGet: request('GET /allocations/$FILE'),
  statusAll: request('GET /pins'),
  recoverAll: request('POST /pins/recover'),
  recover: request('POST /pins/$FILE/recover'),
  status: request('GET /pins/$FILE'),
  pin: request('POST /pins/$FILE?name=$NEW'),
  unpin: request('DELETE /pins/$FILE'),
  pinPath: request('POST /pins/ipfs/$FILE/a'),
  unpinPath: request('DELETE /pins/ipfs/$FILE'),
  health: request('GET /health'),
  graph: request('GET /health/graph'),
  alerts: request('GET /health/alerts'),
  bandwidth: request('GET /health/bandwidth'),
  metricNames: request('GET /monitor/metrics'),
  metrics: request('GET /monitor/metrics/freespace'),
  repoGc: request('POST /ipfs/gc'),
  ready: request('GET /health/ready'),
  retained: request('GET /health/retained'),
  release: refused(404, 'DELETE /health/retained/$FILE'),
  sync: request('GET /sync'),
  connection: request('GET /health/connection'),
  storage: request('GET /storage?peers=true'),
  verify: request('POST /ipfs/verify'),
  openApi: request('GET /openapi.json'),
  events: async ({ client }) => async () => {
    const stop = new AbortController()
    await client.json.requestBytes('GET', '/events', { signal: stop.signal })
    stop.abort()
  },
  invite: request('GET /invite'),
  content: request('GET /ipfs/$FILE/a'),
  contentHead: request('HEAD /ipfs/$FILE/a'),
  token: request('POST /token', undefined, { authorization: `Basic ${btoa('root:password')}` }),
  pinBlock: request('GET /pinset/blocks/$FILE?root=$FILE'),
  pinBlocks: request('POST /pinset/blocks', { blocks: [{ cid: '$FILE', root: '$FILE' }] }),
  pinImport: async (server) => {
    const block = await rawBlock(server.unique())
    const body = concat(await collect(encodeImport({ pin: pinWith(block.cid), size: 10, blocks: each([block]) })))
    return async () => await server.send('POST /pinset/import', { body: new Uint8Array(body) })
  },
  pinSet: request('POST /pinset/edit', { cids: ['$FILE'], set: { name: '$NEW' } }),
  removedPins: request('GET /pinset/removed'),
  pinRestore: request('POST /pinset/restore', { cids: ['$REMOVED'] }),
  pinErase: request('POST /pinset/erase', { cids: ['$REMOVED'] }),
  orphans: request('POST /pinset/orphans'),
  unclaimed: request('GET /store/unclaimed'),
  releaseUnclaimed: request('DELETE /store/unclaimed?force=true'),
  acceptLoss: request('POST /pinset/accept-loss', { cid: '$FILE' }),
  repairCopies: request('POST /pinset/repair', { cids: ['$FILE'] }),
  names: request('GET /names'),
  nameGet: request('GET /names/$NAME'),
  namePublish: async (server) => {
    const name = await server.name()
    return async () => await server.client.names.publish(name, folderWith('changed'))
  },
  nameCheck: request('GET /names/$NAME/check'),
  nameProgress: request('GET /names/$NAME/progress'),
  nameRemove: request('DELETE /names/$NAME'),
  nameUnshare: request('DELETE /names/$SHARED/share'),
  nameContent: request('GET /names/$NAME/content'),
  nameContentPath: request('GET /names/$NAME/content/a'),
  nameBlock: request('GET /names/$NAME/block?links=0'),
  nameBlocks: request('POST /names/$NAME/blocks', { links: ['0'] }),
  nameLeaves: request('GET /names/$NAME/leaves?path=/a'),
  nameCancel: request('DELETE /names/$NAME/leaves'),
  account: asUser('GET /account'),
  accountFiles: asUser('GET /account/files'),
  accountErase: asUser('POST /account/erase'),
  denials: request('GET /denials'),
  deny: request('POST /denials', { cid: '$REMOVED' }),
  denialLift: refused(404, 'DELETE /denials/$FILE'),
  findContent: request('POST /pinset/containing', { cid: '$FILE' }),
  filesOnlyIn: request('POST /pinset/difference', { pins: ['$FILE'], kept: [], content: '$FILE' }),
  erasures: request('GET /pinset/erasures'),
  customers: request('GET /customers'),
  customersUsage: request('GET /customers/usage'),
  customer: onAccount('GET'),
  customerSet: onAccount('POST'),
  customerSuspend: onAccount('POST', '/suspension'),
  customerResume: onAccount('DELETE', '/suspension'),
  customerRemove: onAccount('DELETE'),
  memberList: request('GET /members/list'),
  memberMode: request('POST /members/mode', { mode: 'restricted' }),
  memberForget: request('POST /members/forget', { peers: [] }),
  memberKey: request('POST /members/key?if-new=true'),
  memberSet: request('POST /members/$MEMBER', { role: 'reader', force: true }),
  sharing: request('GET /sharing'),
  unreached: request('GET /sharing/unreached'),
  links: request('GET /sharing/links'),
  linkCreate: request('POST /sharing/links', { cid: '$FILE' }),
  linkRevoke: request('DELETE /sharing/links/$LINK'),
  sharedParents: request('POST /sharing/parents', { targets: [{ cid: '$FILE' }] }),
  inventory: request('GET /health/inventory'),
  inventoryFiles: request('GET /health/inventory/files'),
  checkFiles: request('GET /health/files?cids=$FILE&sizes=true'),
  replication: request('GET /health/replication'),
  replicationPins: request('GET /health/replication/pins'),
  giveUpMissing: request('DELETE /sync/missing'),
  removeReappeared: refused(404, 'DELETE /health/replication/reappeared/$FILE'),
  peerDrain: refused(409, 'POST /peers/$MEMBER/drain'),
  peerDrainStatus: request('GET /peers/$MEMBER/drain'),
  peerDrainCancel: request('DELETE /peers/$MEMBER/drain'),
  history: request('GET /history?limit=10'),
  storageHistory: request('GET /history/storage'),
  activeAlerts: request('GET /health/alerts/active'),
  jobs: request('GET /jobs'),
  settings: request('GET /settings'),
  settingsChange: request('POST /settings', { peername: '$NEW' }),
  binEmpty: request('DELETE /settings/bin'),
  webhookTest: refused(409, 'POST /settings/webhook/test'),
  tokens: request('GET /settings/tokens'),
  tokenCreate: request('POST /settings/tokens', { owner: 'ana', scopes: ['publish'], max_bytes: 1e6 }),
  login: refused(403, 'POST /login', { code: 'unknown' }),
  tokenRevoke: request('DELETE /settings/tokens/$TOKEN'),
  archive: request('GET /archive/$FILE'),
  ticket: request('GET /tickets/$FILE'),
  gateway: request('GET /sharing/gateway'),
  gatewayEnable: request('POST /sharing/gateway'),
  gatewayDisable: refused(409, 'DELETE /sharing/gateway'),
  ipnsAttach: refused(409, 'POST /sharing/ipns', { name: 'photos' }),
  ipnsDetach: refused(404, 'DELETE /sharing/ipns/unknown'),
  invitations: request('GET /invitations'),
  invitationCreate: request('POST /invitations', { role: 'reader' }),
  invitationCancel: request('DELETE /invitations/$INVITATION'),
  joinPage: request('GET /join-page'),
  joinPageDisable: request('DELETE /join-page')
}

/** Uses of these routes that take other paths through the server, and the everyday commands. */
export const others: Readonly<Record<string, Example>> = {
  'a page of pins': request('GET /allocations?limit=3'),
  'pins by name': request('GET /allocations?name=$TITLE'),
  'names by prefix': request('GET /names?prefix=$NAME-'),
  'links of one pin': request('GET /sharing/links?cid=$FILE'),
  'a scoped token': request('POST /settings/tokens', { owner: 'ana', scopes: ['read'] }),
  'an upload of a new user': upload(),
  'an upload of a user with many names': upload('many'),
  ...Object.fromEntries([
    'add -r $FOLDER',
    'add -r --wait --name $TITLE $FOLDER',
    'cat $TITLE/a',
    'cat $NAME/a',
    'get $FILE -o $OUTPUT',
    'ls',
    'ls $TITLE',
    'ls $NAME',
    'status',
    'status $TITLE',
    'publish $FOLDER --name $NEW',
    'publish $FOLDER --name $NAME --allow-shrink',
    'name log $NAME',
    'name ls',
    'pin add $FILE',
    'pin set $TITLE --set-name $NEW',
    'pin rm $TITLE',
    'pin restore $REMOVED',
    'share $TITLE',
    'share --private $TITLE',
    'unshare $SHARED',
    'peers ls',
    'backup $OUTPUT $TITLE'
  ].map((line) => [`pinswarm ${line}`, command(line)]))
}

/** The operations whose cost may grow with the cluster, by the reason. */
export const scans: Readonly<Record<string, readonly string[]>> = {
  'It lists or counts all records of one kind': [
    'pins',
    'statusAll',
    'removedPins',
    'names',
    'links',
    'tokens',
    'customers',
    'inventory',
    'inventoryFiles',
    'replication',
    'replicationPins',
    'peerDrainStatus',
    'pinswarm ls',
    'pinswarm status',
    'pinswarm name ls'
  ],
  'It checks or repairs the whole store': [
    'recoverAll',
    'verify',
    'orphans',
    'unclaimed',
    'releaseUnclaimed',
    'acceptLoss'
  ],
  'It searches all folders, which have no index': ['findContent'],
  'It deletes only the blocks that no pin needs': ['repoGc', 'pinErase', 'binEmpty'],
  'It finds all shared pins, so that nothing is exposed unnoticed': [
    'linkCreate',
    'sharedParents',
    'gateway',
    'pinswarm share --private $TITLE',
    'pinswarm unshare $SHARED'
  ],
  "It enforces the quota by adding up the owner's versions": ['an upload of a user with many names'],
  'It reads all token files, which are ordered by ID and not by owner': [
    'customer',
    'customerSet',
    'customerSuspend',
    'customerResume',
    'customerRemove'
  ],
  'It rewrites a file that only an administrator changes': ['memberSet', 'a scoped token'],
  'It reads one chunk of the database, which has at most 1,000 entries': ['a page of pins']
}
