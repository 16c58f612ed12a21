/**
 * Classifies the errors of programs that send no error code: Go IPFS Cluster, kubo, libraries, and pinswarm up to
 * 0.3.0. No other module may match the text of an error. Never add a pattern for a message of the current pinswarm:
 * give that error a code instead.
 */
import type { ErrorCode } from './error-codes.ts'

/**
 * Maps patterns of error messages to error codes. The first match wins, so if one message can quote another, the
 * pattern of the outer message must come first.
 */
const texts: ReadonlyArray<readonly [ErrorCode, RegExp]> = [
  // pinswarm up to 0.3.0
  ['outcome_unknown', /the outcome is unknown/],
  ['fewer_copies', /is pinned, but stored on/],
  ['out_of_space', /(?:store|storage) is full|storage budget|Peers report not enough free space/],
  ['no_provider', /^no connected peer has/],
  ['path_not_found', /^\/\S+ was not found(?! within)/],
  ['stopping', /the API is stopping/],
  // Go IPFS Cluster, kubo and browsers
  ['pin_not_found', /^pin is not part of the pinset$/],
  ['not_enough_peers', /not enough peers to allocate/],
  ['out_of_space', /no space left|not enough space|disk quota exceeded|ENOSPC|QuotaExceeded/i],
  ['follower_mode', /follower mode/],
  ['unpin_disabled', /unpinning is disallowed/],
  ['unknown_method', /can't find (?:method|service)/],
  ['no_leader', /timed out waiting for leader/],
  ['ipfs_unreachable', /\/api\/v0\/.*(?:refused|reset|no such host)/s],
  ['peer_unreachable', /failed to dial|dial backoff|connection refused/],
  ['timeout', /deadline exceeded|timed out|due to timeout/i],
  ['content_unavailable', /context canceled|block \S+ (?:was )?not found|could not find \S|not found locally/],
  ['path_not_found', /no link named/]
]
/** The maximum number of characters to match. It bounds the time needed to classify an error message from a peer. */
const maxLength = 4096

export const codeOfText = (text: string): ErrorCode | undefined =>
  texts.find(([, pattern]) => pattern.test(text.slice(0, maxLength)))?.[0]

/** Returns the number of missing copies from the `fewer_copies` error of pinswarm up to 0.6.0. */
export function missingCopiesIn (text: string): number {
  const [, stored, needed] = /stored on (\d{1,9}) of at least (\d{1,9})/.exec(text.slice(0, maxLength)) ?? []
  return Math.max(1, Number(needed ?? 0) - Number(stored ?? 0))
}

/** Returns the code of the error in a pin status from any kind of peer. */
export const codeOfStatus = (
  { error, errorCode }: { readonly error: string, readonly errorCode?: ErrorCode | undefined }
): ErrorCode | undefined => errorCode ?? codeOfText(error)

/** Returns true for the messages with which the REST API and the RPC server of pinswarm up to 0.5.0 refuse a move. */
export const lacksMoves = (text: string): boolean =>
  /^(?:upload: must be one of folder, file, edit|move: unknown field\. Use kind, path, remove)$/.test(text)

/** Returns true for the messages with which a server up to 0.7.0 refuses an edit that restores a path. */
export const lacksRestore = (text: string): boolean => /\brestore: unknown field\./.test(text)

/** Returns true for the messages with which a server up to 0.7.0 refuses a correction in the middle of an upload. */
export const lacksCorrections = (text: string): boolean =>
  /the file name must not be empty$|^the file is not in the binary age format/.test(text)

/** Returns true for the message with which the REST API of a server up to 0.6.0 refuses an encrypted upload. */
export const lacksEncryption = (text: string): boolean =>
  /^upload: must be one of folder, file, edit(?:, move)?$/.test(text)

/** Returns true for the message with which a server of 0.7.0 refuses hidden file names, given a valid hash. */
export const lacksHiddenNames = (text: string): boolean => text.startsWith('recipients-hash: must be a SHA-256 hash')

/** Returns true for the messages of Node.js that say that nothing listens on a port or a Unix socket. */
export const lacksListener = (text: string): boolean => /connect (?:ECONNREFUSED|ENOENT)/.test(text)

/** Names a command's flag instead of the query parameter in the REST API's message for a search that has timed out. */
export const withSearchFlag = (text: string): string => text.replace(/the timeout parameter$/, '--search-timeout')

/** Replaces Go's words for a timeout in a message, which pinswarm servers also send. */
export const withPlainTimeout = (text: string): string => text.replaceAll('context deadline exceeded', 'timed out')

/** Says how to write a duration. */
export const durationForm = 'a number with the unit s, m, h or d, as in 90s, 30m, 6h or 7d'

/** Replaces Go's error for an invalid duration at the end of a message, and says what to write. */
export const withDurationAdvice = (text: string): string =>
  text.replace(
    /time: (?:invalid|missing unit in|unknown unit "[^"]*" in) duration ("[^"]*")$/,
    `$1 is not a duration. Write ${durationForm}`
  )

/** Reads the numbers in Go's message for `not_enough_peers`. */
export function peerCountsIn (text: string): { readonly needed: number, readonly available: number } | undefined {
  const [, needed, available] = /least: (\d+)\..*candidates: (\d+)\./s.exec(text.slice(0, maxLength)) ?? []
  return needed === undefined ? undefined : { needed: Number(needed), available: Number(available) }
}

/** The reasons for a blocked drain, as `[code, start of the message]`. pinswarm 0.3.0 sends only the message. */
const drainTexts = [
  ['no_eligible_peer', 'no eligible peer'],
  ['no_source', 'no source'],
  ['too_many_failures', 'too many failed'],
  ['no_other_server', 'no other server'],
  ['retained', 'the peer retains'],
  ['awaiting_audit', 'waiting for an audit'],
  ['status_refused', 'a holder refuses']
] as const

export const drainCodeOfText = (text: string): typeof drainTexts[number][0] | undefined =>
  drainTexts.find(([, start]) => text.startsWith(start))?.[0]

/** Returns the CID in a line of kubo's `repo/verify` about a bad block. */
export const kuboBlockIn = (text: string): string | undefined => /^block (\w{1,512}) was corrupt/.exec(text)?.[1]

const kuboTexts = {
  notFound: /not find|not found/,
  hashMismatch: /different hash than requested/,
  notPinned: /not pinned$/,
  nothingToUnpin: /not pinned or pinned indirectly/,
  needsRoot: /root/,
  needsNetwork: /online mode/,
  blockCorrupt: / was corrupt/,
  triedRemoval: /, (?:removed|failed to remove)/,
  verifySummary: /^verify complete/,
  gcSummary: /^encountered errors during gc run$/
}

/**
 * Returns true if a kubo error message matches the pattern for `meaning`. Test for a meaning only if the kubo command
 * that failed can cause that error, because the patterns are not valid for other commands.
 */
export const kuboSays = (meaning: keyof typeof kuboTexts, text: string): boolean => kuboTexts[meaning].test(text)

/** Returns the folder in which kubo failed to open `file`. */
export function kuboFolderIn (text: string, file: string): string | undefined {
  const end = text.indexOf(file)
  return text.startsWith('open ') && end >= 0 ? text.slice('open '.length, end) : undefined
}

/** The system's part of these messages is in English, except on Windows. `diagnose` finds the cause there. */
const levelTexts = {
  damaged: /Corruption:|\.(?:ldb|sst): (?:Invalid argument|No such file)/,
  full: /no space left|file too large|disk quota exceeded|ENOSPC|EFBIG|EDQUOT/i,
  unwritable: /Permission denied|Operation not permitted|Read-only file system/,
  exists: /\(error_if_exists is true\)$/,
  // The errors of `fcntl` that do not mean that the lock is held, in the words of glibc, musl, macOS and Android.
  noLocks:
    /LOCK: (?:No (?:record )?locks available|No error information|(?:Operation n|N)ot supported[ \w]*|Function not implemented|Invalid argument|Input\/output error|I\/O error)$/
}

/** Returns true if a LevelDB error message matches the pattern for `meaning`. */
export const levelSays = (meaning: keyof typeof levelTexts, text: string): boolean => levelTexts[meaning].test(text)

/** Extracts the operating system error from the libp2p message that lists the addresses on which listening failed. */
export const listenFailureIn = (text: string): { readonly isTaken: boolean, readonly reason: string } => ({
  isTaken: text.includes('EADDRINUSE'),
  reason: /listen E\w+.*/.exec(text)?.[0] ?? text
})

/** Returns true if a listen error of Node.js or libp2p says that the address is not on this machine, or unresolvable. */
export const isAddressMissing = (text: string): boolean => /\b(?:EADDRNOTAVAIL|ENOTFOUND|EAI_AGAIN)\b/.test(text)
