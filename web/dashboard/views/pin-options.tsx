/** The form for pin options: name, replication, expiry and metadata. */
import type { JSX } from 'preact'
import { useId } from 'preact/hooks'
import type { PinRequest } from '../../../src/api/client.ts'
import { unmetMinimumText } from '../../../src/features/alerts/problem-sources.ts'
import type { PinOptions } from '../../../src/model/pin/pin.ts'
import type { Session } from '../session/session.ts'
import { Choice, Field, Notice, useMembers } from '../ui/index.ts'

export type Replication = 'default' | 'everywhere' | 'copies'

/** The raw values of the form fields. */
export interface OptionsDraft {
  readonly name: string
  readonly replication: Replication
  readonly min: string
  readonly max: string
  /** Local time in the format of a `datetime-local` input. */
  readonly expires: string
  /** One `key=value` pair per line. */
  readonly metadata: string
}

export const emptyOptions: OptionsDraft = {
  name: '',
  replication: 'default',
  min: '2',
  max: '3',
  expires: '',
  metadata: ''
}

export type OptionsError = { readonly field: 'copies' | 'expires' | 'metadata', readonly text: string }

const localTime = (time: number): string => {
  const date = new Date(time - new Date(time).getTimezoneOffset() * 60_000)
  return date.toISOString().slice(0, 16)
}

/** Returns the form values for an existing pin. */
export function draftOf (pin: PinOptions): OptionsDraft {
  const { replicationFactorMin: min, replicationFactorMax: max } = pin
  const replication = min < 0 && max < 0 ? 'everywhere' : min === 0 && max === 0 ? 'default' : 'copies'
  return {
    name: pin.name,
    replication,
    min: replication === 'copies' ? String(min) : '2',
    max: replication === 'copies' ? String(max) : '3',
    expires: pin.expireAt === undefined ? '' : localTime(pin.expireAt),
    metadata: Object.entries(pin.metadata).map(([key, value]) => `${key}=${value}`).join('\n')
  }
}

type Part<T> = { readonly value: T } | { readonly error: OptionsError }

/** Refuses separators, so that `1.000` is not read as 1. */
export const isWholeNumber = (text: string): boolean => /^\d+$/.test(text)

function copiesOf ({ replication, min, max }: OptionsDraft): Part<readonly [number, number]> {
  if (replication === 'default') return { value: [0, 0] }
  if (replication === 'everywhere') return { value: [-1, -1] }
  const [low, high] = [Number(min), Number(max)]
  if (!isWholeNumber(min) || !isWholeNumber(max) || low < 1 || high < 1) {
    return { error: { field: 'copies', text: 'Enter a whole number of copies, 1 or more.' } }
  }
  return low > high
    ? { error: { field: 'copies', text: 'The minimum cannot exceed the maximum.' } }
    : { value: [low, high] }
}

function metadataOf (text: string): Part<Readonly<Record<string, string>>> {
  const lines = text.split('\n').map((line) => line.trim()).filter((line) => line !== '')
  const pairs = lines.map((line) =>
    [line.slice(0, Math.max(0, line.indexOf('='))).trim(), line.slice(line.indexOf('=') + 1).trim()] as const
  )
  if (pairs.some(([key]) => key === '')) {
    return { error: { field: 'metadata', text: 'Each line must have the form key=value.' } }
  }
  return { value: Object.fromEntries(pairs) }
}

/**
 * Converts the form values to a pin request, or returns a validation error. Fields that the user has not edited keep
 * their values from the original pin (`before`). This prevents data loss, because the form cannot represent seconds,
 * line breaks in metadata, or equals signs in keys.
 */
export function requestFrom (
  draft: OptionsDraft,
  before?: PinOptions,
  now = Date.now()
): { readonly request: PinRequest } | { readonly error: OptionsError } {
  const copies = copiesOf(draft)
  if ('error' in copies) return copies
  const old = before === undefined ? undefined : draftOf(before)
  const metadata = before !== undefined && draft.metadata === old?.metadata
    ? { value: before.metadata }
    : metadataOf(draft.metadata)
  if ('error' in metadata) return metadata
  const expireAt = draft.expires === old?.expires
    ? before?.expireAt
    : draft.expires === ''
    ? undefined
    : new Date(draft.expires).getTime()
  if (expireAt !== undefined && !(expireAt > now)) return { error: { field: 'expires', text: 'Enter a future time.' } }
  const [replicationFactorMin, replicationFactorMax] = copies.value
  return {
    request: { name: draft.name.trim(), replicationFactorMin, replicationFactorMax, expireAt, metadata: metadata.value }
  }
}

const choices: ReadonlyArray<readonly [Replication, string]> = [
  ['default', 'Default'],
  ['everywhere', 'All machines'],
  ['copies', 'Custom']
]

interface Props {
  readonly session: Session
  readonly draft: OptionsDraft
  readonly onChange: (draft: OptionsDraft) => void
  readonly error?: OptionsError | undefined
  /** Whether the expiry and metadata section starts expanded. @default false */
  readonly open?: boolean | undefined
  readonly namePlaceholder?: string | undefined
  /** Whether to show the name field. If hidden, pins are named after their files. @default true */
  readonly hasName?: boolean | undefined
  /** Whether to offer an expiry and metadata. @default true */
  readonly hasMore?: boolean | undefined
}

export function CopiesFields (
  { session, draft, onChange, error }: Pick<Props, 'session' | 'draft' | 'onChange' | 'error'>
): JSX.Element {
  const { servers } = useMembers(session)
  const unmet = draft.replication === 'copies' ? unmetMinimumText(Number(draft.min), servers.length) : undefined
  return (
    <>
      <Choice
        label="Copies"
        value={draft.replication}
        options={choices}
        onChange={(replication) => onChange({ ...draft, replication })}
      />
      {draft.replication === 'copies' && (
        <div class="form-row">
          <Field
            label="Minimum copies"
            type="number"
            min={1}
            value={draft.min}
            onInput={(min) => onChange({ ...draft, min })}
            error={error?.field === 'copies' ? error.text : undefined}
            hint="If repair is on, the cluster adds copies when the count falls below this number."
          />
          <Field
            label="Maximum copies"
            type="number"
            min={1}
            value={draft.max}
            onInput={(max) => onChange({ ...draft, max })}
            hint="At most this many machines store a copy."
          />
        </div>
      )}
      {unmet !== undefined && <Notice tone="warning">{unmet}</Notice>}
    </>
  )
}

export function OptionsFields (
  { session, draft, onChange, error, open = false, namePlaceholder, hasName = true, hasMore = true }: Props
): JSX.Element {
  const id = useId()
  const set = (change: Partial<OptionsDraft>): void => {
    onChange({ ...draft, ...change })
  }
  const errorOf = (field: OptionsError['field']): string | undefined => error?.field === field ? error.text : undefined
  const metadataError = errorOf('metadata')
  return (
    <>
      {hasName && (
        <Field
          label="Name"
          value={draft.name}
          onInput={(name) => {
            set({ name })
          }}
          placeholder={namePlaceholder}
        />
      )}
      {session.account === undefined && (
        <CopiesFields session={session} draft={draft} onChange={onChange} error={error} />
      )}
      <details
        class="more"
        hidden={!hasMore}
        open={open || draft.expires !== '' || draft.metadata !== '' || error?.field === 'expires'
          || error?.field === 'metadata'}
      >
        <summary>Expiry and metadata</summary>
        <div class="form">
          <Field
            label="Remove at"
            type="datetime-local"
            value={draft.expires}
            onInput={(expires) => {
              set({ expires })
            }}
            error={errorOf('expires')}
            hint="Leave empty to keep the file indefinitely."
          />
          <div class={metadataError === undefined ? 'field' : 'field invalid'}>
            <label for={id}>Metadata</label>
            <textarea
              id={id}
              class="input mono"
              rows={3}
              spellcheck={false}
              value={draft.metadata}
              placeholder={'key=value'}
              aria-describedby={`${id}-note`}
              aria-invalid={metadataError !== undefined || undefined}
              onInput={(event) => {
                set({ metadata: event.currentTarget.value })
              }}
            />
            <p id={`${id}-note`} class="field-note">{metadataError ?? 'Enter one key=value pair per line.'}</p>
          </div>
        </div>
      </details>
    </>
  )
}
