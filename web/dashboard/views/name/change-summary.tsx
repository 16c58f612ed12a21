/** Says in a few words what a version has changed. It compares the versions only once it is on screen. */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { Semaphore } from '../../../../src/base/async/semaphore.ts'
import { type Change, changePath, changesBetween } from '../../../../src/content/versions/changes.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { keyringOf } from '../../encryption/keyring.ts'
import { treeOf } from '../../encryption/version-blocks.ts'
import { plural } from '../../format.ts'
import type { Session } from '../../session/session.ts'
import { whileVisible } from '../../ui/visibility.ts'

interface Props {
  readonly session: Session
  readonly from: NameVersion
  readonly to: NameVersion
}

/** A comparison stops after this many changes, because each can take a request. */
const maxCounted = 100
/** The content of the page takes precedence. */
const comparisons = new Semaphore(1)

async function summaryOf ({ session, from, to }: Props, signal: AbortSignal): Promise<string> {
  if (!await comparisons.acquire(signal)) throw signal.reason
  const changes: Change[] = []
  try {
    for await (const each of changesBetween(treeOf(session, from, { signal }), treeOf(session, to, { signal }))) {
      if (each.isLeaf && changes.push(each) > maxCounted) return `more than ${maxCounted} changes`
    }
  } finally {
    comparisons.release()
  }
  const groups = Array.from(
    Map.groupBy(changes, ({ change }) => change),
    ([kind, [first, ...others]]) =>
      `${kind} ${first && others.length === 0 ? changePath(first, 'the content') : plural(others.length + 1, 'file')}`
  )
  return groups.join(', ') || 'no file changed'
}

export function ChangeSummary (props: Props): JSX.Element {
  const { session, from, to } = props
  const { keys } = keyringOf(session)
  const element = useRef<HTMLSpanElement>(null)
  const [text, setText] = useState<string>()
  useEffect(() => {
    let isKnown = false
    setText(undefined)
    return element.current === null ? undefined : whileVisible(element.current, (signal) => {
      if (isKnown) return
      // Nothing is shown without the key or the content. The page of the version gives the reason.
      summaryOf(props, signal).then((summary) => {
        isKnown = true
        if (!signal.aborted) setText(summary)
      }, () => {})
    })
  }, [from.cid, to.cid, keys])
  return <span ref={element} class="version-details" dir="auto">{text}</span>
}
