/**
 * Encodes requests and responses in the hashicorp/raft wire format (docs/contributors/protocol.md). Keys are sorted and never
 * omitted.
 */
import { nilList } from '../../../../base/encoding/go/nil.ts'
import type { Fields, Schema } from '../../../../base/encoding/msgpack/msgpack.ts'
import {
  bool,
  bytes,
  decode,
  encode,
  encodeAfter,
  list,
  mapped,
  optional,
  str,
  struct,
  uint
} from '../../../../base/encoding/msgpack/msgpack.ts'
import { peerIdOfText } from '../../../../base/encoding/parse-address.ts'
import { DecodeError } from '../../../../base/errors.ts'
import type { AppendRequest, Entry, Request, Response, SnapshotRequest } from '../core/messages.ts'

export const raftProtocol = '/raft/1.0.0/rpc'
/**
 * Maximum frame size in bytes. It is large because a Go leader limits only the number of entries in an append, not
 * their size.
 */
export const maxFrameBytes = 128 << 20
export const maxVoters = 1000

/** Request kinds, indexed by the first byte of a frame. */
const kinds = ['append', 'vote', 'snapshot', 'timeout-now', 'pre-vote'] as const
const entryKinds = ['command', 'noop', undefined, undefined, 'barrier', 'configuration'] as const
const protocolVersion = 3
/**
 * Go's zero time, sent as the timestamp of log entries. The real time is not needed, because Go uses the timestamp only
 * for a metric.
 */
const noTime = Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255)

function goStruct<T extends object> (title: string, fields: { readonly [K in keyof T]: Schema<T[K]> }): Schema<T> {
  const sorted = Object.entries(fields).sort(([one], [other]) => one < other ? -1 : 1)
  return struct(
    title,
    Object.fromEntries(sorted.map(([key, schema]) => [key, [key, schema, 'always']])) as never as Fields<T>
  )
}

const nilable = optional(bytes)
const header = { Addr: optional(str), ID: optional(str), ProtocolVersion: uint }
const lastLog = { ...header, Term: uint, LastLogIndex: uint, LastLogTerm: uint }

const server = goStruct('Server', { Address: str, ID: str, Suffrage: uint })
export const votersSchema: Schema<readonly string[]> = mapped(
  goStruct('Configuration', { Servers: list(server, maxVoters) }),
  ({ Servers }): readonly string[] => [...new Set(Servers.map(voterOf))],
  (voters) => ({ Servers: voters.map((ID) => ({ Address: ID, ID, Suffrage: 0 })) })
)

function voterOf ({ ID, Suffrage }: { readonly ID: string, readonly Suffrage: number }): string {
  if (Suffrage !== 0) throw new DecodeError('raft: non-voting members are not supported')
  try {
    return peerIdOfText(ID).toString()
  } catch (cause) {
    throw new DecodeError('raft: voter ID is not a valid peer ID', { cause })
  }
}

/** A log entry with the field names of the Go implementation. */
export interface LogFields {
  readonly Index: number
  readonly Term: number
  readonly Type: number
  readonly Data: Uint8Array | undefined
}

export function entryOf ({ Index: index, Term: term, Type, Data: data = new Uint8Array(0) }: LogFields): Entry {
  const kind = entryKinds[Type]
  if (kind === undefined) throw new DecodeError(`raft: unknown entry type ${Type}`)
  if (kind === 'configuration') return { index, term, kind, voters: decode(votersSchema, data) }
  return kind === 'command' ? { index, term, kind, data } : { index, term, kind }
}

function dataOf (entry: Entry): Uint8Array | undefined {
  if (entry.kind === 'configuration') return encode(votersSchema, entry.voters)
  return entry.kind === 'command' ? entry.data : undefined
}

export const fieldsOf = (entry: Entry): LogFields => ({
  Index: entry.index,
  Term: entry.term,
  Type: entryKinds.indexOf(entry.kind),
  Data: dataOf(entry)
})

const log = goStruct('Log', {
  AppendedAt: bytes,
  Data: nilable,
  Extensions: nilable,
  Index: uint,
  Term: uint,
  Type: uint
})
const append = goStruct('AppendEntries', {
  ...header,
  Entries: list(log, 1024),
  Leader: str,
  LeaderCommitIndex: uint,
  PrevLogEntry: uint,
  PrevLogTerm: uint,
  Term: uint
})
const vote = goStruct('RequestVote', { ...lastLog, Candidate: str, LeadershipTransfer: bool })
const preVote = goStruct('RequestPreVote', lastLog)
const install = goStruct('InstallSnapshot', {
  ...lastLog,
  Configuration: bytes,
  ConfigurationIndex: uint,
  Leader: str,
  Peers: nilable,
  Size: uint,
  SnapshotVersion: uint
})
const timeoutNow = goStruct('TimeoutNow', header)

/** A request on the wire. A snapshot request is followed by `size` bytes of snapshot data. */
export type Frame = Exclude<Request, SnapshotRequest> | (SnapshotRequest & { readonly size: number })

export function encodeRequest (self: string, frame: Frame): Uint8Array {
  const type = Uint8Array.of(kinds.indexOf(frame.kind))
  const from = { Addr: self, ID: self, ProtocolVersion: protocolVersion }
  if (frame.kind === 'timeout-now') return encodeAfter(type, timeoutNow, from)
  if (frame.kind === 'append') {
    const entries = frame.entries.map((entry) => ({ AppendedAt: noTime, Extensions: undefined, ...fieldsOf(entry) }))
    return encodeAfter(type, append, {
      ...from,
      Entries: entries.length === 0 ? nilList : entries,
      Leader: self,
      LeaderCommitIndex: frame.commit,
      PrevLogEntry: frame.previous.index,
      PrevLogTerm: frame.previous.term,
      Term: frame.term
    })
  }
  const last = frame.kind === 'snapshot' ? frame.snapshot : frame.last
  const common = { ...from, Term: frame.term, LastLogIndex: last.index, LastLogTerm: last.term }
  if (frame.kind === 'snapshot') {
    const { index, voters } = frame.snapshot.configuration
    return encodeAfter(type, install, {
      ...common,
      Configuration: encode(votersSchema, voters),
      ConfigurationIndex: index,
      Leader: self,
      Peers: undefined,
      Size: frame.size,
      SnapshotVersion: 1
    })
  }
  return frame.kind === 'vote'
    ? encodeAfter(type, vote, { ...common, Candidate: self, LeadershipTransfer: frame.isTransfer })
    : encodeAfter(type, preVote, common)
}

export function kindOf (type: number | undefined): Request['kind'] {
  const kind = kinds[type ?? -1]
  if (kind === undefined) throw new DecodeError(`raft: unknown frame type ${type}`)
  return kind
}

/**
 * Decodes a request, or throws DecodeError. The sender field in the frame is ignored, because the connection already
 * identifies the sender.
 */
export function decodeRequest (kind: Request['kind'], body: Uint8Array): Frame {
  if (kind === 'timeout-now') return { kind }
  if (kind === 'append') return decodeAppend(body)
  if (kind !== 'snapshot') {
    const { Term, LastLogIndex, LastLogTerm, LeadershipTransfer } = decode(vote, body)
    const isTransfer = kind === 'vote' && LeadershipTransfer
    return { kind, term: Term, last: { index: LastLogIndex, term: LastLogTerm }, isTransfer }
  }
  const fields = decode(install, body)
  if (fields.SnapshotVersion !== 1) {
    throw new DecodeError(`raft: unsupported snapshot version ${fields.SnapshotVersion}`)
  }
  const configuration = { index: fields.ConfigurationIndex, voters: decode(votersSchema, fields.Configuration) }
  const snapshot = { index: fields.LastLogIndex, term: fields.LastLogTerm, configuration }
  return { kind, term: fields.Term, snapshot, size: fields.Size }
}

function decodeAppend (body: Uint8Array): AppendRequest {
  const { Term: term, Entries, PrevLogEntry, PrevLogTerm, LeaderCommitIndex: commit } = decode(append, body)
  const previous = { index: PrevLogEntry, term: PrevLogTerm }
  const entries = Entries.map(entryOf)
  for (const [offset, entry] of entries.entries()) {
    const before = entries[offset - 1] ?? previous
    if (entry.index !== before.index + 1 || entry.term < before.term || entry.term > term) {
      throw new DecodeError('raft: log entries are out of sequence')
    }
  }
  return { kind: 'append', term, previous, entries, commit }
}

const appendResponse = { ...header, LastLog: uint, NoRetryBackoff: bool, Success: bool, Term: uint }
const responses = {
  append: goStruct('response', appendResponse),
  vote: goStruct('response', { ...header, Granted: bool, Peers: nilable, Term: uint }),
  'pre-vote': goStruct('response', { ...header, Granted: bool, Term: uint }),
  snapshot: goStruct('response', { ...header, Success: bool, Term: uint }),
  'timeout-now': timeoutNow
}
const probeResponse = goStruct('response', { ...appendResponse, LastLogTerm: uint })
const anyResponse = goStruct('response', { LastLog: uint, LastLogTerm: uint, Granted: bool, Success: bool, Term: uint })

/** Encodes the body of a response. */
export function encodeResponse (
  self: string,
  kind: Request['kind'],
  { term, success, lastIndex, lastTerm }: Response
): Uint8Array {
  const name = kind === 'snapshot' || kind === 'timeout-now' ? undefined : self
  const fields = {
    Addr: name,
    ID: name,
    ProtocolVersion: name === undefined ? 0 : protocolVersion,
    Term: term,
    Success: success,
    Granted: success,
    LastLog: lastIndex,
    LastLogTerm: lastTerm,
    NoRetryBackoff: !success,
    Peers: undefined
  }
  const schema = kind === 'append' && lastTerm !== undefined ? probeResponse : responses[kind]
  return encode<typeof fields>(schema as never, fields)
}

export function decodeResponse (body: Uint8Array): Response {
  const { Term, Success, Granted, LastLog, LastLogTerm } = decode(anyResponse, body)
  const response = { term: Term, success: Success || Granted, lastIndex: LastLog }
  return LastLogTerm === 0 ? response : { ...response, lastTerm: LastLogTerm }
}
