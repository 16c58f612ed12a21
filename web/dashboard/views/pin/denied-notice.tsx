/** Says that the open item, or some of its entries, are denied in the whole cluster. */
import { CID } from 'multiformats/cid'
import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import { denialHashOf } from '../../../../src/model/blocks/denial.ts'
import type { Item } from '../../content/location.ts'
import { listText } from '../../format.ts'
import type { Session } from '../../session/session.ts'
import { Notice } from '../../ui/index.ts'
import { useDenials } from '../use-denials.ts'

export function DeniedNotice (
  { session, item: { cid, content }, title }: { readonly session: Session, readonly item: Item, readonly title: string }
): JSX.Element | null {
  const [denials] = useDenials(session)
  const denied = useMemo(() => {
    const reasons = new Map(denials.flatMap(({ hashes, reason }) => hashes.map((hash) => [hash, reason] as const)))
    if (reasons.size === 0) return []
    return [{ cid, name: title }, ...content.kind === 'directory' ? content.entries : []].flatMap((entry) => {
      const reason = reasons.get(denialHashOf(CID.parse(entry.cid)))
      return reason === undefined ? [] : `“${entry.name}”${reason && ` (${reason})`}`
    })
  }, [denials, cid, content])
  if (denied.length === 0) return null
  return (
    <Notice tone="warning">
      <strong>Denied:</strong>{' '}
      {listText(denied)}. No link opens denied content, and it cannot be uploaded again. It is still stored, and members
      can read it.
    </Notice>
  )
}
