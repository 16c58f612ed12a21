/** Resolves the names of machines in arguments. As with files, `NAME@TAG` selects one of several with the same name. */
import type { MemberListStatus } from '../../../../src/api/definitions/member-list.ts'
import { type Machine, machinesOf, type Member } from '../../../../src/api/overview/machines.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { readPeerId } from '../../../../src/base/input/peer-id.ts'
import { machineName } from '../../../../src/cluster/members/machine-name.ts'
import { hasId } from '../../../../src/content/versions/version-ids.ts'
import { isPinswarm } from '../../cli/command.ts'
import { quoted } from '../../invocation.ts'
import { UsageError } from '../command.ts'
import { formatDate, table } from '../format/table.ts'
import { parsePeer } from '../ids.ts'
import { loadMembers } from '../overview.ts'
import { meaningsOf, type NameContext, selectorsOf } from './resolve.ts'

function isPeerId (text: string): boolean {
  try {
    readPeerId(text)
    return true
  } catch {
    return false
  }
}

/** Returns the name of a machine, or an empty string if it has only the placeholder name, which is hard to type. */
const nameOf = ({ id, name }: Machine): string => name === machineName(id) ? '' : name

/** Returns a function that maps one of these machines to the shortest command-line argument that identifies it. */
export function machineSelectors (machines: readonly Machine[]): (machine: Machine) => string {
  const named = (machine: Machine) => ({ name: nameOf(machine), cid: machine.id })
  const selectorOf = selectorsOf(machines.map(named))
  return (machine) => selectorOf(named(machine))
}

export const stateText = ({ state, lastSeen, holdings, isAway }: Machine): string =>
  state === 'offline' && lastSeen !== undefined
    ? `${isAway === true ? 'away' : 'offline'} since ${formatDate(lastSeen)}`
    : state === 'unresponsive' && holdings?.storage_failed === true
    ? 'storage failed'
    : { online: 'online', offline: 'offline', awaited: 'not seen yet', unresponsive: 'not responding' }[state]

const asMachines = (members: readonly Member[]): readonly Machine[] =>
  machinesOf({ self: '', members, inventory: undefined, spaces: new Map() })

const goMembers = async ({ client, signal }: NameContext): Promise<readonly Member[]> =>
  (await toArray(client.peers({ signal }))).map(({ id, peername, error }): Member => ({
    id: asText(id, 'id'),
    name: asText(peername, 'peername'),
    isTab: false,
    state: asText(error, 'error') === '' ? 'present' : 'silent'
  }))

/** Appends the peers that appear only in the member list, such as closed browser tabs and revoked machines. */
export function withListed (machines: readonly Machine[], { peers }: MemberListStatus): readonly Machine[] {
  const known = new Set(machines.map(({ id }) => id))
  const members = peers.filter(({ id }) => !known.has(id))
    .map(({ id, name, kind, online, lastSeen }): Member => ({
      id,
      name,
      lastSeen,
      isTab: kind === 'tab',
      state: online ? 'present' : 'silent'
    }))
  return [...machines, ...asMachines(members)]
}

/**
 * Resolves a machine name or a peer ID to a peer ID. If `list` is given, names are looked up in that member list.
 * Throws UsageError unless exactly one machine matches.
 */
export async function resolveMachine (context: NameContext, text = '', list?: MemberListStatus): Promise<string> {
  if (!isPinswarm(context.program) || isPeerId(text)) return parsePeer(text, 'parsing peer ID')
  const hint = `To list the machines, run: ${context.program} peers ls`
  if (text === '') throw new UsageError(`give the name of a machine. ${hint}`)
  const machines = list === undefined
    ? asMachines(await loadMembers(context) ?? await goMembers(context))
    : withListed([], list)
  const selectors = meaningsOf(text)
  const found = machines.filter((machine) =>
    selectors.some(({ name, tag }) => nameOf(machine).normalize() === name && (tag === '' || hasId(machine.id, tag)))
  )
  const [first] = found
  if (first === undefined) {
    // If the text looks like a mistyped peer ID, throw the parse error, which is more helpful than the error below.
    if (/^(?:12D3Koo|Qm\w{20})/.test(text)) parsePeer(text, 'parsing peer ID')
    throw new UsageError(`no machine is named ${JSON.stringify(text)}. ${hint}`)
  }
  if (found.length === 1) return first.id
  const selectorOf = machineSelectors(found)
  context.err(
    [...table(['MACHINE', 'STATE'], found.map((each) => [quoted(selectorOf(each)), stateText(each)]))].join('')
  )
  throw new UsageError(`${found.length} machines are named ${JSON.stringify(text)}. Choose one from this list`)
}
