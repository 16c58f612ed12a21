/** Restores removed versions whose name is in use. They would otherwise become conflicts or old versions, unnoticed. */
import { replaces, stateOf } from '../../src/content/versions/history.ts'
import type { NameVersion } from '../../src/content/versions/names.ts'
import { versionOf } from '../../src/content/versions/record.ts'
import type { Pin } from '../../src/model/pin/pin.ts'
import { getName } from './session/get-name.ts'
import type { Session } from './session/session.ts'
import { choose } from './ui/dialog.tsx'
import { toast } from './ui/toast.tsx'

async function freeName (session: Session, name: string): Promise<string> {
  for (let number = 1;; number++) {
    const candidate = `${name} (restored${number === 1 ? '' : ` ${number}`})`
    if (await getName(session, candidate) === undefined) return candidate
  }
}

/** Calls `restore` with the pins that the user still wants, and publishes the copies that the user has asked for. */
export async function restoreNames (
  session: Session,
  pins: readonly Pin[],
  restore: (pins: readonly Pin[]) => Promise<void>
): Promise<void> {
  const declined = new Set<string | undefined>()
  const copies = new Map<string, { readonly removed: NameVersion, readonly strays: readonly NameVersion[] }>()
  for (const [name, versions] of Map.groupBy(pins.flatMap((pin) => versionOf(pin) ?? []), (each) => each.name)) {
    const [removed, existing] = [stateOf(versions)?.current, await getName(session, name)]
    if (removed === undefined || existing === undefined || replaces(removed, existing.current)) continue
    // A name that was created again is unrelated to its former versions, so the next change would merge them into it.
    const isConflict = !existing.versions.some((each) => replaces(each, removed))
    const copy = await freeName(session, name)
    const choice = await choose({
      title: `“${name}” has newer content`,
      text: `The removed files can come back as “${copy}”, or ${
        isConflict ? `as a conflict of “${name}”, which you can merge` : `as old versions in the history of “${name}”`
      }.`,
      action: 'Restore as a copy',
      alternative: isConflict ? 'Restore as a conflict' : 'Add to the history'
    })
    if (choice === 'action') copies.set(copy, { removed, strays: isConflict ? versions : [] })
    if (choice === undefined) declined.add(name)
  }
  const chosen = pins.filter((pin) => !declined.has(versionOf(pin)?.name))
  if (chosen.length > 0) await restore(chosen)
  for (const [copy, { removed: { cid, name, recipientsHash }, strays }] of copies) {
    await session.client.names.publish(
      copy,
      { kind: 'path', path: `/ipfs/${cid}/content` },
      { recipientsHash, replaces: [] }
    )
    for (const stray of strays) await session.client.names.remove(name, { version: stray.cid })
    toast({ text: `The removed files of “${name}” are now in “${copy}”` })
  }
}
