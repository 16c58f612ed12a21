/** The forms for a server's name, storage limit, default number of copies and repair. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { lacksUnit, readSize } from '../../../../src/base/input/size.ts'
import { unmetMinimumText } from '../../../../src/features/alerts/problem-sources.ts'
import { folded } from '../../../../src/model/pin/name-matching.ts'
import type { Session } from '../../session/session.ts'
import { Checkbox, Choice, confirm, Field, formatBytes, Notice, StorageMeter, useMembers } from '../../ui/index.ts'
import { isWholeNumber } from '../pin-options.tsx'
import type { SectionProps } from './section.tsx'
import { SettingForm } from './section.tsx'

interface NameProps {
  readonly session: Session
  readonly saved: string
  readonly readOnly: string | undefined
  readonly onSave: (name: string) => Promise<unknown>
}

export function NameForm ({ session, saved, readOnly, onSave }: NameProps): JSX.Element {
  const [text, setText] = useState(saved)
  const { all, self } = useMembers(session)
  const isTaken = all.some(({ id, name }) => id !== self && name !== '' && folded(name) === folded(text.trim()))
  return (
    <SettingForm name="name" readOnly={readOnly} isChanged={text !== saved} onSave={async () => await onSave(text)}>
      <Field label="Name" value={text} onInput={setText} hint="The other machines show this one under this name." />
      {isTaken && (
        <Notice tone="warning">Another machine has this name, so lists and alerts cannot tell them apart.</Notice>
      )}
    </SettingForm>
  )
}

/** Formats a size for editing, in a form that `readSize` accepts in every locale. */
export function sizeText (bytes: number): string {
  const [unit, size] = bytes >= 1e12 ? ['TB', 1e12] : bytes >= 1e9 ? ['GB', 1e9] : ['MB', 1e6]
  return `${Number((bytes / size).toFixed(2))} ${unit}`
}

export function StorageForm ({ settings, save }: SectionProps): JSX.Element {
  const { values: { storage_max: limit }, read_only: readOnly, storage_used: stored, disk } = settings
  const [text, setText] = useState(sizeText(limit))
  const isChanged = text !== sizeText(limit)
  const wanted = !isChanged ? limit : lacksUnit(text) ? undefined : readSize(text)
  const fitting = stored === undefined || disk === undefined ? Infinity : stored + disk.free
  // Older releases report only the stored bytes, not `settings.storage`, so derive the usage from those bytes.
  const use = settings.storage
    ?? (stored === undefined ? undefined : { capacity: limit, used: stored, free: Math.max(0, limit - stored) })
  return (
    <SettingForm
      name="storage limit"
      readOnly={readOnly.storage_max}
      isChanged={isChanged}
      onSave={async () => await save({ storage_max: text })}
    >
      <Field
        label="Storage limit"
        value={text}
        onInput={setText}
        hint="The most that this machine may store, such as 500 GB. It is a limit, not the size of the disk."
      />
      {use === undefined
        ? <Notice tone="warning">The content store is not responding.</Notice>
        : <StorageMeter label="Storage used" use={use} />}
      {wanted !== undefined && wanted > fitting && (
        <Notice tone="warning">The disk fills up first, when this machine stores about {formatBytes(fitting)}.</Notice>
      )}
      {wanted !== undefined && use !== undefined && wanted < use.used && (
        <Notice tone="warning">This machine already stores more. It keeps its files, but accepts no new ones.</Notice>
      )}
      {wanted !== undefined && wanted < limit && (use?.bin ?? 0) > 0 && (
        <Notice>Under a lower limit, removed files may be deleted from the bin sooner.</Notice>
      )}
    </SettingForm>
  )
}

export function CopiesForm (
  { session, settings: { values, read_only: readOnly }, save }: SectionProps & { readonly session: Session }
): JSX.Element {
  const { replication_factor_min: oldMin, replication_factor_max: oldMax } = values
  const [mode, setMode] = useState(oldMin === -1 ? 'all' : 'some')
  const [min, setMin] = useState(oldMin === -1 ? '2' : String(oldMin))
  const [max, setMax] = useState(oldMin === -1 ? '3' : String(oldMax))
  const [newMin, newMax] = mode === 'all' ? [-1, -1] : [Number(min), Number(max)]
  const unmet = unmetMinimumText(newMin, useMembers(session).servers.length)
  const onSave = async (): Promise<void> => {
    if (mode === 'some' && ![min, max].every(isWholeNumber)) throw new Error('enter whole numbers without separators')
    const text = `${unmet} Adding files fails until more machines join.`
    if (
      unmet !== undefined
      && !await confirm({ title: `Require ${newMin} copies?`, text, action: 'Save anyway', danger: true })
    ) return
    await save({ replication_factor_min: newMin, replication_factor_max: newMax })
  }
  return (
    <SettingForm
      name="number of copies"
      readOnly={readOnly.replication_factor_min ?? readOnly.replication_factor_max}
      isChanged={newMin !== oldMin || newMax !== oldMax}
      onSave={onSave}
    >
      <Choice
        label="Copies of new files"
        value={mode}
        options={[['all', 'On every machine'], ['some', 'On some machines']]}
        onChange={setMode}
      />
      {mode === 'some' && (
        <div class="setting-row">
          <Field label="At least" type="number" min={1} value={min} onInput={setMin} required />
          <Field label="At most" type="number" min={Math.max(1, newMin)} value={max} onInput={setMax} required />
        </div>
      )}
      {unmet !== undefined && <Notice tone="warning">{unmet}</Notice>}
      <p class="field-note">
        The default for files that are added through this machine. Existing files keep their number.
        {mode === 'some' && ' Adding a file fails while fewer machines than the minimum can store it.'}
      </p>
    </SettingForm>
  )
}

export function PortableForm ({ settings: { values, read_only: readOnly }, save }: SectionProps): JSX.Element {
  const [portable, setPortable] = useState(values.portable === true)
  return (
    <SettingForm
      name="portable setting"
      readOnly={readOnly.portable}
      isChanged={portable !== values.portable}
      onSave={async () => await save({ portable })}
    >
      <Checkbox
        label="Portable, such as a laptop"
        checked={portable}
        onChange={setPortable}
        hint="Its absence raises no alert for a week from when it last had all its files."
      />
    </SettingForm>
  )
}

export function RepairForm ({ settings, save }: SectionProps): JSX.Element {
  const { values, read_only: readOnly, has_legacy_peers: hasLegacyPeers = true } = settings
  const legacyHint = hasLegacyPeers ? ' Go peers and pinswarm 0.2.0 then need disable_repinning: true.' : ''
  const [repair, setRepair] = useState(values.repair)
  return (
    <SettingForm
      name="repair setting"
      readOnly={readOnly.repair}
      isChanged={repair !== values.repair}
      onSave={async () => await save({ repair })}
    >
      <Checkbox
        label="Repair automatically"
        checked={repair}
        onChange={setRepair}
        hint={`Replaces the copies of a machine that stays offline. The cluster repairs as long as one trusted machine has this on.${legacyHint}`}
      />
    </SettingForm>
  )
}
