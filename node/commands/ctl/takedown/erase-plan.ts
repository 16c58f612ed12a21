/** Decides what `erase` publishes, removes and erases, and describes it. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { takedownApi } from '../../../../src/api/definitions/takedown.ts'
import { isWithin } from '../../../../src/content/ipfs/dag/path-below.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { publishedName } from '../../../../src/features/sharing/titles.ts'
import { findName } from '../../../client/send-version.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { rescuedPins } from '../lookup/rescued-pins.ts'
import { withTag } from '../lookup/resolve.ts'
import { customersOf, type Found, labelOf, linkLine, linksTo, listText, type Place, userPath } from './search.ts'

export interface NamePlan {
  readonly state: NameState
  /** The paths to remove from the current version. If there are none, no version is published. */
  readonly remove: readonly string[]
  /** The versions that have the content, oldest first. */
  readonly doomed: readonly NameVersion[]
}

export interface ErasePlan {
  readonly names: readonly NamePlan[]
  /** The other pins to remove: the rescued ones, and those of the content itself. */
  readonly pins: readonly Place[]
  readonly removed: readonly Place[]
  /** The folders that have the content, and have no versions. Only their owner can say whether the rest may go. */
  readonly kept: readonly Place[]
}

function planOfName (context: CtlContext, state: NameState, places: readonly Place[]): NamePlan {
  const placeOf = ({ cid }: NameVersion): Place | undefined => places.find((place) => place.cid === cid)
  const current = placeOf(state.current)
  const paths = current?.paths.map((path) => userPath(current, path)) ?? []
  const conflict = state.conflicts.length === 0
    ? undefined
    : [state.current, ...state.conflicts].map(placeOf).find(Boolean)
  if (conflict !== undefined) {
    throw new UsageError(
      `nothing was erased, because ${state.name} has a conflict, whose other changes would be lost. Merge it first, for example with: ${context.sameMachine} name rm ${
        quoted(state.name)
      } --path ${quoted(userPath(conflict, conflict.paths[0] ?? ''))}`
    )
  }
  const remove = paths.filter((path) => !paths.some((folder) => folder !== path && isWithin(path, folder)))
  return { state, remove: remove.includes('') ? [] : remove, doomed: state.versions.filter(placeOf).reverse() }
}

export async function planOf (context: CtlContext, { places }: Found): Promise<ErasePlan> {
  const { live = [], removed = [] } = Object.groupBy(places, (place) => place.removed ? 'removed' : 'live')
  const names: NamePlan[] = []
  for (const [name, versions] of Map.groupBy(live, (place) => publishedName(place))) {
    const state = name === undefined ? undefined : await findName(context, name)
    if (state !== undefined) names.push(planOfName(context, state, versions))
  }
  const doomed = new Set(names.flatMap((plan) => plan.doomed.map(({ cid }) => cid)))
  const others = live.filter(({ cid }) => !doomed.has(cid))
  const rescued = others.length === 0 ? [] : await rescuedPins(context)
  const { pins = [], kept = [] } = Object.groupBy(
    others,
    ({ name, paths }) => rescued.includes(name) || paths.includes('') ? 'pins' : 'kept'
  )
  return { names, pins, removed, kept }
}

/** Yields the files that only the removed versions and pins have, other than the content itself. */
async function* lostFiles (context: CtlContext, { names, pins }: ErasePlan, content: string): AsyncGenerator<string> {
  const calls = clientOf(takedownApi, context.client, context)
  const groups = [
    ...names.map(({ state, remove, doomed }) => ({
      pins: doomed.map(({ cid }) => ({ cid, name: versionPrefix + state.name })).reverse(),
      kept: state.versions.filter((version) =>
        !doomed.includes(version) || (version.cid === state.current.cid && remove.length > 0)
      )
    })),
    { pins, kept: [] }
  ]
  for (const group of groups.filter((each) => each.pins.length > 0)) {
    const body = { content, pins: group.pins.map(({ cid }) => cid), kept: group.kept.map(({ cid }) => cid) }
    for await (const { cid, path } of calls.filesOnlyIn({ body })) {
      yield `${labelOf(group.pins.find((pin) => pin.cid === cid) ?? { cid, name: '' })}${path && '/'}${path}`
    }
  }
}

/** Returns the sentence about a name whose current version goes without a replacement. */
function endOf ({ state, remove, doomed }: NamePlan): readonly string[] {
  if (remove.length > 0 || !doomed.some(({ cid }) => cid === state.current.cid)) return []
  const next = state.versions.find((version) => !doomed.includes(version))
  return [
    next === undefined
      ? `${state.name} will no longer exist`
      : `${withTag(next)} becomes current, and is ${next.shared ? 'public' : 'not public'}`
  ]
}

export async function planText (context: CtlContext, plan: ErasePlan, content: string): Promise<string> {
  const { names, pins, removed } = plan
  const versions = names.flatMap(({ state, doomed }) =>
    doomed.map(({ cid }) => ({ cid, name: versionPrefix + state.name, removed: false, paths: [] }))
  )
  const lost: string[] = []
  let lostCount = 0
  for await (const file of lostFiles(context, plan, content)) if (++lostCount <= 100) lost.push(file)
  return listText(
    'A new version will be published without:',
    names.flatMap(({ state, remove }) => remove.map((path) => `${state.name}/${path}`))
  )
    + listText('These versions and pins will be removed and erased:', [...versions, ...pins].map(labelOf))
    + listText('These were removed earlier, and will be erased:', removed.map(labelOf))
    + listText('These other files exist only there, and will be erased too:', lost, lostCount)
    + listText('These private links will end:', (await linksTo(context, [...versions, ...pins])).map(linkLine))
    + listText('These names will change:', names.flatMap(endOf))
    + listText('Customers:', customersOf([...versions, ...removed]))
}
