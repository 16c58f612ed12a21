/** Re-exports the UI components, hooks and formatters that the views use. */
export { Button, LinkButton } from './button.tsx'
export { CopyButton, CopyText, MiddleText } from './copy-text.tsx'
export { confirm, ConfirmHost, Dialog } from './dialog.tsx'
export { Checkbox, Choice, Field } from './field.tsx'
export { formatAge, formatBytes, formatCount, formatProgress, formatTime, plural, shorten } from '../format.ts'
export { Icon } from './icons.tsx'
export { Meter, Progress } from './progress.tsx'
export { Empty, ErrorState, Failure, Loading, Notice } from './states.tsx'
export { Badge, StatusBadge, Tag } from './status.tsx'
export { Facts, Panel, Table, ViewHead } from './table.tsx'
export { toast, toastError, Toasts } from './toast.tsx'
export {
  useAction,
  useChanges,
  useInterval,
  useLiveState,
  useLoaded,
  useMembers,
  useWhyOffline,
  valueOf
} from './hooks.ts'
export type { Column } from './table.tsx'
export type { IconName } from './icons.tsx'
export type { Loaded } from './hooks.ts'
export type { Tone } from './status.tsx'
export { StorageMeter } from './storage-meter.tsx'
