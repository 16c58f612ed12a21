/** The reviewed table of who may use each route. A caller that a row does not name gets 401 or 403. */

/** Callers that begin with `open` use an API without credentials, and the others use one with credentials. */
export const callerNames = [
  'open: anyone',
  'open: local page',
  'open: page of another site',
  'open: invite',
  'open: admin',
  'open: revoked admin',
  'anyone',
  'password',
  'password from an allowed page',
  'JWT of the Pinning Service API',
  'read',
  'pin',
  'unpin',
  'share',
  'invite',
  'admin',
  'admin with a prefix',
  'prefix',
  'upload',
  'upload and share',
  'expired admin',
  'revoked admin'
] as const
export type CallerName = typeof callerNames[number]

interface Row {
  readonly callers: readonly CallerName[]
  /** Methods and paths, separated by commas. */
  readonly routes: string
}

const row = (callers: readonly CallerName[], routes: string): Row => ({ callers, routes })

const everyone = callerNames.filter((name) => name !== 'open: page of another site')
/** An API without credentials ignores tokens, unless a route needs a right. */
const open = ['open: anyone', 'open: invite', 'open: admin', 'open: revoked admin'] as const
const users = ['password', 'password from an allowed page', 'admin', 'admin with a prefix'] as const
const uploaders = ['upload', 'upload and share'] as const
const readers = [...open, 'open: local page', ...users, 'read', 'prefix'] as const
/** The token `prefix` has the scopes read, pin, unpin and share. By default, local pages can only read. */
const writers = (...tokens: readonly CallerName[]): readonly CallerName[] => [...open, ...users, 'prefix', ...tokens]
const jwt = 'JWT of the Pinning Service API'

export const restTable: readonly Row[] = [
  // Health checks.
  row(
    [...everyone],
    `
    GET /health, GET /health/ready
  `
  ),
  // The code in the body is the credential.
  row(everyone.filter((name) => name !== 'open: local page'), 'POST /login'),
  // Reads.
  row(
    [...readers],
    `
    GET /id, GET /version, GET /peers, GET /members, GET /allocations, GET /allocations/:cid, GET /pins,
    GET /pins/:cid, GET /health/graph, GET /health/alerts, GET /health/bandwidth, GET /monitor/metrics,
    GET /monitor/metrics/:name, GET /health/retained, GET /health/connection,
    GET /sync, GET /storage, GET /openapi.json, GET /events,
    GET /ipfs/:path, HEAD /ipfs/:path, GET /pinset/blocks/:cid, GET /pinset/removed, GET /members/list,
    GET /raft, GET /raft/barrier, GET /health/inventory, GET /health/files,
    GET /health/inventory/files, GET /health/replication, GET /health/replication/pins, GET /peers/:peer/drain,
    GET /denials, GET /rewards/declined,
    GET /rewards, GET /rewards/summary, GET /rewards/peers/:peer, GET /rewards/epochs/:epoch,
    GET /rewards/epochs/:epoch/records, GET /rewards/epochs/:epoch/file, GET /rewards/peers/:peer/balance,
    GET /rewards/statements, GET /rewards/statement-preview, GET /rewards/statements/:statement,
    GET /rewards/statements/:statement/file, GET /history, GET /history/storage, GET /health/alerts/active, GET /jobs,
    GET /settings, GET /archive/:cid, GET /tickets/:cid, GET /sharing/gateway, GET /names/:name/progress,
    GET /sharing/unreached
  `
  ),
  row([...open, ...users, 'read', 'prefix', 'upload and share'], 'POST /sharing/parents'),
  // Reads of names, which limit an upload token to its own.
  row(
    [...readers, ...uploaders],
    `
    GET /names, GET /names/:name, GET /names/:name/content, GET /names/:name/content/:path, GET /names/:name/block
  `
  ),
  row([...readers, ...uploaders].filter((caller) => caller !== 'open: local page'), 'POST /names/:name/blocks'),
  // The account of an upload token. The other callers get 400, because they have none.
  row([...open, 'open: local page', ...users, ...uploaders], 'GET /account, GET /account/files'),
  row([...open, ...users, ...uploaders], 'POST /account/erase'),
  // Questions that precede an upload.
  row(
    [...writers('pin'), 'open: local page', ...uploaders],
    'GET /names/:name/check, GET /names/:name/leaves, GET /rewards/enabled'
  ),
  row([...writers('pin'), ...uploaders], 'DELETE /names/:name/leaves'),
  // Adding and retrying.
  row(
    [...writers('pin')],
    `
    POST /add, POST /pins/recover, POST /pins/:cid/recover, POST /pins/:cid, POST /pins/:namespace/:path,
    POST /pinset/repair
  `
  ),
  // Removing.
  row(
    [...writers('unpin')],
    `
    DELETE /pins/:cid, DELETE /pins/:namespace/:path
  `
  ),
  // Edits, which show the pins that they change.
  row(
    [...writers()],
    `
    POST /pinset/edit, POST /pinset/restore
  `
  ),
  row(
    [...writers('pin'), ...uploaders],
    `
    POST /names/:name, DELETE /names/:name/share
  `
  ),
  row(
    [...writers('unpin'), ...uploaders],
    `
    DELETE /names/:name
  `
  ),
  // Private links.
  row(
    [...readers, 'upload and share'],
    `
    GET /sharing, GET /sharing/links
  `
  ),
  row(
    [...writers(), 'upload and share'],
    `
    POST /sharing/links
  `
  ),
  row(
    [...writers('share'), 'upload and share'],
    `
    DELETE /sharing/links/:id
  `
  ),
  // Without the right to invite, `GET /invite` omits the secret.
  row(
    [...open, 'open: local page', ...users, 'invite'],
    `
    GET /invite, GET /join-page
  `
  ),
  row(
    ['open: invite', 'open: admin', ...users, 'invite'],
    `
    GET /invitations, POST /invitations, DELETE /invitations/:id
  `
  ),
  // Operations that Go's API allows without credentials, and others like them.
  row(
    [...open, ...users],
    `
    POST /peers, DELETE /peers/:peer, POST /ipfs/gc, DELETE /health/retained/:cid, POST /ipfs/verify,
    POST /pinset/import, POST /pinset/erase, POST /pinset/orphans, DELETE /store/unclaimed,
    POST /pinset/accept-loss, DELETE /sync/missing, DELETE /health/replication/reappeared/:cid,
    POST /peers/:peer/drain, DELETE /peers/:peer/drain, POST /rewards/peers/:peer/admit, POST /rewards/resume,
    POST /rewards/peers/:peer/reject, POST /rewards/peers/:peer/remove, POST /rewards/leave,
    POST /rewards/peers/:peer/vouch, POST /rewards/peers/:peer/audit, POST /rewards/statements,
    POST /rewards/statements/:statement/paid, POST /rewards/withheld, DELETE /rewards/withheld, POST /rewards/grants,
    POST /rewards/declined/:cid, DELETE /rewards/declined/:cid, POST /pinset/containing, POST /pinset/difference
  `
  ),
  row([...open, 'open: local page', ...users], 'GET /store/unclaimed, GET /pinset/erasures'),
  // This route only reads, but local pages may send no POST request.
  row([...open, ...users, 'read', 'prefix'], 'POST /pinset/blocks'),
  // Only a password gives a JWT.
  row(['password', 'password from an allowed page'], 'POST /token'),
  // Settings, tokens, roles and customers.
  row(
    ['open: admin', 'password', 'admin'],
    `
    POST /members/mode, POST /members/key, POST /members/forget,
    POST /members/:peer, POST /settings, DELETE /settings/bin,
    POST /settings/webhook/test, GET /settings/tokens, POST /settings/tokens, DELETE /settings/tokens/:id,
    POST /sharing/gateway, DELETE /sharing/gateway, POST /join-page, DELETE /join-page,
    POST /sharing/ipns, DELETE /sharing/ipns/:address, GET /customers, GET /customers/usage,
    GET /accounts/:owner, POST /accounts/:owner, DELETE /accounts/:owner, POST /accounts/:owner/suspension,
    DELETE /accounts/:owner/suspension, POST /denials, DELETE /denials/:cid
  `
  )
]

export const pinsvcTable: readonly Row[] = [
  row(everyone, 'GET /health'),
  row([...readers, jwt, ...uploaders], 'GET /pins, GET /pins/:requestid'),
  row(writers('pin', jwt, ...uploaders), 'POST /pins'),
  row(writers(jwt, ...uploaders), 'POST /pins/:requestid'),
  row(writers('unpin', jwt, ...uploaders), 'DELETE /pins/:requestid'),
  row(['password', 'password from an allowed page', jwt], 'POST /token')
]

/** The proxy has no credentials. With the embedded store, no page may use it. */
export const proxyTable: readonly Row[] = [
  row(
    open,
    `
    POST /add, POST /pin/add, POST /pin/rm, POST /pin/update, POST /repo/gc, POST /block/put, POST /dag/put, POST /id,
    POST /version, POST /cat, POST /ls, POST /resolve, POST /block/get, POST /block/stat, POST /get, POST /refs,
    POST /files/stat, POST /dag/get, POST /dag/resolve, POST /dag/export, POST /dag/import
  `
  ),
  // The responses have no CORS headers, so a browser hides them from the page.
  row([...open, 'open: local page', 'open: page of another site'], 'POST /pin/ls, POST /repo/stat')
]

export const existingPinTokens = {
  pin: { scopes: ['read', 'pin'] },
  'pin with a prefix': { scopes: ['read', 'pin'], namePrefix: 'own/' },
  'pin and unpin': { scopes: ['read', 'pin', 'unpin'] }
} as const
export type ExistingPinToken = keyof typeof existingPinTokens

/**
 * The callers for which a request shortens the life of another owner's pin, `:cid`. `:expiring` is the caller's own pin,
 * which expires soon. The IPFS proxy accepts only admins.
 */
export const existingPinTable: ReadonlyArray<readonly [request: string, callers: readonly ExistingPinToken[]]> = [
  ['POST /pins/:cid?name=own/new&expire-in=1h', ['pin and unpin']],
  ['POST /pins/ipfs/:cid?name=own/new&expire-in=1h', ['pin and unpin']],
  ['POST /pins/:cid?pin-update=:expiring', ['pin and unpin']],
  ['POST /pins/ipfs/:cid?pin-update=:expiring', ['pin and unpin']],
  ['POST /add?name=own/new&expire-in=1h', ['pin and unpin']],
  ['POST /add?name=own/new&expire-in=1h&shard=true', ['pin and unpin']],
  ['POST /add?name=own/new&expire-in=1h&keep-options=true', []],
  ['POST /pinset/edit', ['pin and unpin']],
  ['DELETE /pins/:cid', ['pin and unpin']],
  ['pinsvc POST /pins', []],
  ['pinsvc DELETE /pins/:cid', ['pin and unpin']]
]
