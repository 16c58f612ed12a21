/** The form for a server's upload or download limit. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { rateText } from '../../../../src/base/input/rate.ts'
import { Field } from '../../ui/index.ts'
import type { SectionProps } from './section.tsx'
import { SettingForm } from './section.tsx'

const labels = { upload_limit: 'Upload limit', download_limit: 'Download limit' } as const

export function LimitForm (
  { name, settings, save }: SectionProps & { readonly name: keyof typeof labels }
): JSX.Element {
  const saved = rateText(settings.values[name] ?? 0)
  const [text, setText] = useState(saved)
  return (
    <SettingForm
      name={labels[name].toLowerCase()}
      readOnly={settings.read_only[name]}
      isChanged={text !== saved}
      onSave={async () => await save({ [name]: text })}
    >
      <Field label={labels[name]} value={text} onInput={setText} hint="Such as 1 MB/s or 8 Mbit/s, or “off”." />
    </SettingForm>
  )
}
