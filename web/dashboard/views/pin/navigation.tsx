/** Controls for moving within a pin: the path, next and previous, and their keys. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useMemo } from 'preact/hooks'
import type { Path } from '../../content/location.ts'
import type { Folder } from '../../content/read.ts'
import { pinListOf } from '../../pin-list/pin-list.ts'
import { redirect } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import { Button, CopyText, formatCount } from '../../ui/index.ts'
import { siblingsOf } from './folder.tsx'

/** Calls `onKey` for unmodified keys, unless a dialog, a form field or a player has a use for them. */
function usePageKeys (onKey: (key: string) => void): void {
  useEffect(() => {
    const listener = ({ key, target, altKey, ctrlKey, metaKey, shiftKey }: KeyboardEvent): void => {
      const isTaken = altKey || ctrlKey || metaKey || shiftKey || document.querySelector('dialog[open]') !== null
        || (target instanceof HTMLElement && target.closest('input, textarea, select, video, audio') !== null)
      if (!isTaken) onKey(key)
    }
    addEventListener('keydown', listener)
    return () => removeEventListener('keydown', listener)
  }, [onKey])
}

/** Returns the link to a path within the content. */
export type HrefOf = (path: Path) => string

/** Makes the Escape key open the parent folder or, at the root of the content, the list of files. */
export function useEscapeUp (session: Session, path: Path, hrefOf: HrefOf): void {
  usePageKeys((key) => {
    if (key === 'Escape') location.hash = path.length === 0 ? pinListOf(session).href : hrefOf(path.slice(0, -1))
  })
}

interface PageHeadProps {
  readonly session: Session
  readonly title: string
  readonly cid?: string | undefined
  readonly children?: ComponentChildren
}

export function PageHead ({ session, title, cid, children }: PageHeadProps): JSX.Element {
  return (
    <header class="view-head">
      <div class="view-title">
        <nav aria-label="Breadcrumb">
          <a class="back" href={pinListOf(session).href}>Files</a>
        </nav>
        <h1 class="pin-title">
          <bdi>{title}</bdi>
        </h1>
        {cid !== undefined && <CopyText text={cid} label="Copy the CID" />}
      </div>
      {children}
    </header>
  )
}

export function Crumbs (
  { hrefOf, rootName, path }: { readonly hrefOf: HrefOf, readonly rootName: string, readonly path: Path }
): JSX.Element {
  return (
    <nav class="crumbs" aria-label="Path in the content">
      {[rootName, ...path].map((name, depth) =>
        depth === path.length
          ? <strong key={depth} dir="auto" aria-current="page">{name}</strong>
          : (
            <span key={depth}>
              <a href={hrefOf(path.slice(0, depth))} dir="auto">{name}</a>
              <span aria-hidden="true">/</span>
            </span>
          )
      )}
    </nav>
  )
}

interface StepperProps {
  readonly hrefOf: HrefOf
  readonly folderPath: Path
  readonly folder: Folder
  readonly name: string
}

/** Steps through the files of a folder, in a circle. A step replaces the history entry, so Back leads to the folder. */
export function Stepper ({ hrefOf, folderPath, folder, name }: StepperProps): JSX.Element | null {
  const siblings = useMemo(() => siblingsOf(folder, name), [folder, name])
  const index = siblings.findIndex((entry) => entry.name === name)
  const step = (by: number): void => {
    const next = index < 0 ? undefined : siblings.at((index + by) % siblings.length)
    if (next !== undefined) redirect(hrefOf([...folderPath, next.name]))
  }
  usePageKeys((key) => {
    if (key === 'ArrowLeft') step(-1)
    if (key === 'ArrowRight') step(1)
  })
  if (index < 0 || siblings.length < 2) return null
  return (
    <div class="stepper">
      <Button icon="back" label="Previous" onClick={() => step(-1)} />
      <span class="muted num" role="status">{formatCount(index + 1)} of {formatCount(siblings.length)}</span>
      <Button icon="back" label="Next" class="mirrored" onClick={() => step(1)} />
    </div>
  )
}
