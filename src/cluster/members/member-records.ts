/** What the store remembers of a server, so that a restart forgets nobody. */
import { maxTime } from '../../encoding/go/time.ts'

export interface MemberRecord {
  readonly name: string
  /** Unix ms; undefined where it was never heard. */
  readonly lastSeen?: number | undefined
  /** Pins were allocated to it. */
  readonly isHolder: boolean
  /** An operator has removed it. */
  readonly isRemoved?: boolean | undefined
}

/** UTF-16 units. */
export const maxName = 256

export const encodeMember = ({ name, lastSeen, isHolder, isRemoved }: MemberRecord): Uint8Array =>
  new TextEncoder().encode(
    JSON.stringify({
      name,
      seen: lastSeen,
      ...isHolder ? { holder: true } : {},
      ...isRemoved === true ? { removed: true } : {}
    })
  )

/** Undefined where it cannot be read: the member is heard again, or was lost long ago. */
export function decodeMember (bytes: Uint8Array): MemberRecord | undefined {
  let value: unknown
  try {
    value = JSON.parse(new TextDecoder().decode(bytes))
  } catch {
    return undefined
  }
  if (typeof value !== 'object' || value === null) return undefined
  const { name, seen, holder, removed } = value as Readonly<Record<string, unknown>>
  if (typeof name !== 'string') return undefined
  return {
    name: name.slice(0, maxName),
    lastSeen: typeof seen === 'number' && seen > 0 && seen <= maxTime ? seen : undefined,
    isHolder: holder === true,
    isRemoved: removed === true
  }
}
