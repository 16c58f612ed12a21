/** Lists the files that differ between two versions, as `pinswarm name diff` does. */
import type { JSX } from 'preact'
import {
  type Change,
  changePath,
  changesBetween,
  countChanges,
  countsText
} from '../../../../src/content/versions/changes.ts'
import { contentOf } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { blocksOf } from '../../encryption/version-blocks.ts'
import type { Session } from '../../session/session.ts'
import { Badge, Failure, Loading, useLoaded } from '../../ui/index.ts'

export interface ChangesProps {
  readonly session: Session
  readonly from: NameVersion
  readonly to: NameVersion
}

const maxShown = 500
const tones = { added: 'good', changed: 'busy', removed: 'bad' } as const

async function loadChanges ({ session, from, to }: ChangesProps, signal: AbortSignal) {
  const rootOf = (version: NameVersion) => contentOf(version, blocksOf(session, version, { signal }))
  const shown: Change[] = []
  const counts = await countChanges(changesBetween(rootOf(from), rootOf(to)), (change) => {
    if (shown.length < maxShown) shown.push(change)
  })
  return { shown, counts }
}

export function Changes (props: ChangesProps): JSX.Element {
  const { session, from, to } = props
  const [loaded] = useLoaded(session, `${from.cid}/${to.cid}`, async (signal) => await loadChanges(props, signal))
  if (loaded.kind === 'loading') return <Loading />
  if (loaded.kind === 'failed') return <Failure what="Could not compare the versions" error={loaded.error} />
  const { shown, counts } = loaded.value
  return (
    <>
      <p>{countsText(counts)}</p>
      <ul class="folder changes" aria-label="Changes" tabIndex={0}>
        {shown.map((each) => (
          <li key={`${each.change}/${each.path}`}>
            <Badge tone={tones[each.change]}>{each.change}</Badge>
            <span dir="auto">{changePath(each, to.name)}</span>
          </li>
        ))}
      </ul>
      {counts.added + counts.changed + counts.removed > maxShown && (
        <p class="muted">
          These are the first {maxShown}. <code>pinswarm name diff</code> lists all of them.
        </p>
      )}
    </>
  )
}
