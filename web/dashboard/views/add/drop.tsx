/** Handles files and folders that are dropped on any view, and lists them in the Add view as waiting to be added. */
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { navigate } from '../../route.ts'
import { Icon } from '../../ui/icons.tsx'
import { toastError } from '../../ui/toast.tsx'
import type { UploadItem } from '../../uploads/uploads.ts'
import { itemsOf } from './items.ts'

let staged: readonly UploadItem[] = []
const listeners = new Set<() => void>()

/** Returns the items that are waiting to be added, and a function that replaces them. */
export function useStaged (): readonly [readonly UploadItem[], (items: readonly UploadItem[]) => void] {
  const [items, setItems] = useState(staged)
  useEffect(() => {
    const onChange = (): void => {
      setItems(staged)
    }
    listeners.add(onChange)
    onChange()
    return () => {
      listeners.delete(onChange)
    }
  }, [])
  return [items, stage]
}

export function stage (items: readonly UploadItem[]): void {
  staged = items
  for (const listener of listeners) listener()
}

/** Adds items to those that are waiting, and opens the Add view. */
export function stageAndShow (items: readonly UploadItem[]): void {
  stage([...staged, ...items])
  navigate('add')
}

interface DropTarget {
  /** Undefined if the files are refused. */
  readonly title?: string
  readonly onItems: (items: readonly UploadItem[]) => void
}

const targets: Partial<Record<'item' | 'page', DropTarget>> = {}
const currentTarget = (): DropTarget | undefined => targets.item ?? targets.page

/**
 * Sends dropped files to `given` instead of the Add view, for as long as the calling component is mounted. The target of
 * the open item takes precedence over that of its page.
 */
export function useDropTarget (given: DropTarget | undefined, level: keyof typeof targets = 'item'): void {
  useLayoutEffect(() => {
    if (given === undefined) return undefined
    targets[level] = given
    return () => {
      if (targets[level] === given) delete targets[level]
    }
  })
}

/** Refuses the files that are dropped on a page, unless its open item takes them. The Add view would not encrypt them. */
export function useRefusedDrops (reason: string | undefined): void {
  useDropTarget(reason === undefined ? undefined : { onItems: () => toastError('Could not add', reason) }, 'page')
}

const hasFiles = (event: DragEvent): boolean => event.dataTransfer?.types.includes('Files') === true

async function stageDropped (transfer: DataTransfer): Promise<void> {
  // Capture the target now, because the user may open another page while a large folder is being read.
  const receiver = currentTarget()
  try {
    const items = await itemsOf(transfer)
    if (receiver !== undefined) return receiver.onItems(items)
    stageAndShow(items)
  } catch (error) {
    toastError('Could not read the dropped files', error)
  }
}

function veilText (target: DropTarget | undefined): string {
  if (target === undefined) return 'Drop files to add them'
  return target.title === undefined ? 'Files cannot be added here' : `Drop files to add them to “${target.title}”`
}

/** Handles drops on the page and shows an overlay while files are dragged over it. */
export function AddDrop (): JSX.Element | null {
  const [isOver, setIsOver] = useState(false)
  useEffect(() => {
    const abort = new AbortController()
    const { signal } = abort
    addEventListener('dragover', (event) => {
      if (hasFiles(event)) {
        event.preventDefault()
        setIsOver(true)
      }
    }, { signal })
    addEventListener('dragleave', (event) => {
      if (event.relatedTarget === null) setIsOver(false)
    }, { signal })
    // Uses the capture phase, because a form may stop the drop event from propagating.
    addEventListener('drop', () => {
      setIsOver(false)
    }, { signal, capture: true })
    addEventListener('drop', (event) => {
      if (event.dataTransfer === null || !hasFiles(event)) return
      event.preventDefault()
      void stageDropped(event.dataTransfer)
    }, { signal })
    return () => {
      abort.abort()
    }
  }, [])
  return isOver
    ? (
      <div class="drop-veil">
        <div>
          <Icon name="upload" size={32} />
          <p>{veilText(currentTarget())}</p>
        </div>
      </div>
    )
    : null
}
