/** A button that opens the browser's file or folder picker. */
import type { ComponentChildren, JSX } from 'preact'
import { useRef } from 'preact/hooks'
import { Button } from '../../ui/index.ts'
import type { UploadItem } from '../../uploads/uploads.ts'
import { itemsOf } from './items.ts'

const labels = { file: 'File to add', files: 'Files to add', folder: 'Folder to add' } as const

interface Props {
  readonly kind: keyof typeof labels
  readonly onItems: (items: readonly UploadItem[]) => void
  readonly children: ComponentChildren
}

export function PickButton ({ kind, onItems, children }: Props): JSX.Element {
  const input = useRef<HTMLInputElement>(null)
  return (
    <>
      <Button icon={kind === 'folder' ? 'folder' : 'file'} onClick={() => input.current?.click()}>{children}</Button>
      <input
        ref={input}
        class="sr-only"
        type="file"
        multiple={kind === 'files'}
        tabIndex={-1}
        aria-label={labels[kind]}
        {...kind === 'folder' && { webkitdirectory: true }}
        onChange={({ currentTarget }) => {
          const files = [...currentTarget.files ?? []]
          currentTarget.value = ''
          if (files.length > 0) void itemsOf(files).then(onItems)
        }}
      />
    </>
  )
}
