/** OpenAPI operations for the pinset and pin status. */
import type { Operation } from '../operation.ts'
import { cidInPath, listing, notACid, value } from '../operation.ts'
import {
  cidsParameter,
  local,
  pinOptionParameters,
  pinTypesParameter,
  selectionParameters,
  statusParameter
} from '../parameters.ts'
import { text } from '../schema.ts'

const path = { cid: cidInPath }
const pathOf = {
  path: {
    description: 'what follows the namespace: a CID, or a name, and maybe more of a path',
    schema: text(undefined, { minLength: 1 })
  }
}
const cannotResolve = 'the IPFS cannot resolve the path'
const cannotPin =
  'the cluster cannot pin it so: too few peers, options that contradict each other or the pin that is there, a peer that follows only'
const cannotUnpin = 'the cluster cannot unpin it: a part of a larger pin, a peer that follows only'
const cannotTell = 'its status cannot be told'
const absent = 'it is not in the pinset'
const noSource = 'the pin to update from is not in the pinset'

export const pinOperations = {
  pins: {
    summary: 'The pinset',
    parameters: [pinTypesParameter, ...selectionParameters],
    answers: listing('Pin', 'the pins'),
    failures: { 400: 'the filter names no type, or a parameter cannot be read', 500: 'the pinset cannot be read' }
  },
  pinGet: {
    summary: 'One pin',
    path,
    answers: value('Pin', 'the pin'),
    failures: { 400: notACid, 404: absent, 500: 'the pinset cannot be read' }
  },
  statusAll: {
    summary: 'The status of the pins, or of some CIDs',
    parameters: [statusParameter, local, cidsParameter, ...selectionParameters],
    answers: listing('GlobalPinInfo', 'the statuses'),
    failures: {
      400: 'the filter names no status, a parameter cannot be read, or `cids` comes with what selects of all pins',
      500: 'the first status cannot be told'
    }
  },
  recoverAll: {
    summary: 'Try again what failed',
    parameters: [local],
    answers: listing('GlobalPinInfo', 'what is tried again'),
    failures: { 500: 'the first status cannot be told' }
  },
  recover: {
    summary: 'Try one again',
    path,
    parameters: [local],
    answers: value('GlobalPinInfo', 'its status'),
    failures: { 400: notACid, 404: 'it is not in the pinset, and `local` was asked for', 500: cannotTell }
  },
  status: {
    summary: 'The status of one CID',
    path,
    parameters: [local],
    answers: value('GlobalPinInfo', 'its status; `unpinned` everywhere where there is no pin'),
    failures: { 400: notACid, 500: cannotTell }
  },
  pin: {
    summary: 'Pin a CID',
    path,
    parameters: pinOptionParameters,
    answers: value('Pin', 'the pin as it was made'),
    failures: { 400: 'the CID or an option cannot be read: nothing is pinned', 404: noSource, 500: cannotPin }
  },
  unpin: {
    summary: 'Unpin a CID',
    path,
    answers: value('Pin', 'the pin that was removed'),
    failures: { 400: notACid, 404: absent, 500: cannotUnpin }
  },
  pinPath: {
    summary: 'Pin what a path leads to',
    path: pathOf,
    parameters: pinOptionParameters,
    answers: value('Pin', 'the pin as it was made'),
    failures: {
      400: 'the path or an option cannot be read: nothing is pinned',
      404: noSource,
      500: `${cannotResolve}, or ${cannotPin}`
    }
  },
  unpinPath: {
    summary: 'Unpin what a path leads to',
    path: pathOf,
    answers: value('Pin', 'the pin that was removed'),
    failures: { 400: 'the path cannot be read', 404: absent, 500: `${cannotResolve}, or ${cannotUnpin}` }
  }
} satisfies Record<string, Operation>
