/** Handles incoming Raft requests from other members. */
import { errorText } from '../../../base/component.ts'
import { MembershipError, NotAcceptedError, OutcomeUnknownError } from './errors.ts'
import type { RaftNode } from './node.ts'
import type { Voter } from './voter.ts'
import type { RaftHandlers } from './wire/server.ts'

export function raftHandlers (voter: Voter, onContact: () => void): RaftHandlers {
  const node = (): RaftNode => {
    if (voter.running !== undefined) return voter.running.node
    throw new MembershipError(errorText(voter.failure ?? 'this server has no Raft log, and does not vote'))
  }
  return {
    request: async (from, request) => {
      // A request with term 0 is a probe: it only queries this member's term and log position, and any peer may send
      // it.
      if (request.kind !== 'timeout-now' && request.term === 0) {
        const raft = voter.failure === undefined ? voter.running?.node.raft : node().raft
        return {
          term: raft?.term ?? 0,
          success: false,
          lastIndex: raft?.log.last.index ?? 0,
          lastTerm: raft?.log.last.term
        }
      }
      onContact()
      return await node().receive(from, request)
    },
    snapshot: async (from, request, chunks) => await node().storeSnapshot(from, request, chunks),
    progress: (from) => voter.running?.node.raft.receiving(from),
    forwarded: async (changes) => {
      const proposer = voter.running?.proposer
      try {
        return await (changes.length === 0 ? proposer?.read() : proposer?.commit(changes))
      } catch (error) {
        if (error instanceof NotAcceptedError) return undefined
        // Raft frames carry no error code, so the peer that forwarded the change wraps every failure in a new
        // OutcomeUnknownError. Send only the underlying reason, so that the advice is not appended to it twice.
        throw error instanceof OutcomeUnknownError ? new Error(error.reason) : error
      }
    }
  }
}
