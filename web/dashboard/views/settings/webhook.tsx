/** The form for the alert webhook, with a test button. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, Failure, Field, Notice, plural, toast } from '../../ui/index.ts'
import type { SectionProps } from './section.tsx'
import { SettingForm, useAction } from './section.tsx'

export function WebhookForm ({ session, settings, save }: SectionProps & { readonly session: Session }): JSX.Element {
  const { values: { alert_webhook_url: current }, read_only: { alert_webhook_url: readOnly }, webhook } = settings
  const [url, setUrl] = useState('')
  const [isBusy, error, run] = useAction()
  const test = async (): Promise<void> => {
    await asAdmin(session, async ({ json }) => {
      await clientOf(settingsApi, json).webhookTest()
      toast({ text: 'The webhook accepted the test message' })
    })
  }
  return (
    <>
      <p class="muted">
        This machine sends a message when a machine or a disk fails, storage is full or files have no reachable copy,
        and again when that is over. Set a webhook on two machines, because a dead machine cannot report itself.
      </p>
      {current !== '' && (
        <div class="setting-current">
          <span>
            {current === '…' ? 'A webhook is set.' : (
              <>
                Alerts go to <span class="mono">{current}</span>
              </>
            )}
          </span>
          <div class="view-actions">
            <Button busy={isBusy} onClick={() => run(test)}>Send a test</Button>
            {readOnly === undefined && (
              <Button onClick={() => run(async () => await save({ alert_webhook_url: '' }))}>Remove webhook</Button>
            )}
          </div>
        </div>
      )}
      {error !== undefined && <Failure what="That did not work" error={error} />}
      {webhook.error !== undefined && (
        <Notice tone="warning">
          {plural(webhook.pending, 'event')} could not be delivered: {webhook.error}. This machine keeps trying.
        </Notice>
      )}
      <SettingForm
        name="webhook"
        readOnly={readOnly}
        isChanged={url !== ''}
        onSave={async () => await save({ alert_webhook_url: url }) && setUrl('')}
      >
        <Field
          label={current === '' ? 'Webhook URL' : 'New webhook URL'}
          value={url}
          onInput={setUrl}
          placeholder="https://hooks.slack.com/services/…"
          hint="Slack, Discord, Google Chat or any receiver of JSON. Append #ntfy or #gotify for those services. Once saved, only its host is shown."
        />
      </SettingForm>
    </>
  )
}
