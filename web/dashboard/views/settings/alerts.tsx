/** The forms for the alert webhook and the heartbeat. */
import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import { heartbeatText } from '../../../../src/api/overview/notifications.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, Failure, Field, formatAge, Notice, plural, toast, toastError, useAction } from '../../ui/index.ts'
import type { SectionProps } from './section.tsx'
import { SettingForm } from './section.tsx'

const urls = {
  webhook: {
    key: 'alert_webhook_url',
    label: 'Webhook URL',
    destination: 'Alerts go to',
    placeholder: 'https://hooks.slack.com/services/…',
    hint: 'Slack, Discord, Google Chat or any receiver of JSON. Append #ntfy or #gotify for those services.'
  },
  heartbeat: {
    key: 'heartbeat_url',
    label: 'Heartbeat URL',
    destination: 'The heartbeat goes to',
    placeholder: 'https://hc-ping.com/…',
    hint: 'The ping URL of Healthchecks, or the push URL of Uptime Kuma.'
  }
} as const

interface UrlFormProps extends SectionProps {
  readonly name: keyof typeof urls
  readonly onTest?: () => Promise<void>
  /** The state of the delivery. It is shown only while a URL is set. */
  readonly children: ComponentChildren
}

/** The form for a secret URL, which can be replaced or removed, but not read. */
function UrlForm ({ name, settings, save, onTest, children }: UrlFormProps): JSX.Element {
  const { key, label, destination, placeholder, hint } = urls[name]
  const [current, readOnly] = [settings.values[key] ?? '', settings.read_only[key]]
  const [url, setUrl] = useState('')
  const [isBusy, error, run] = useAction()
  return (
    <>
      {current !== '' && (
        <div class="setting-current">
          <span>
            {current === '…' ? `A ${name} is set.` : (
              <>
                {destination} <span class="mono">{current}</span>
              </>
            )}
          </span>
          <div class="view-actions">
            {onTest !== undefined && <Button busy={isBusy} onClick={() => run(onTest)}>Send a test</Button>}
            {readOnly === undefined && (
              <Button onClick={() => run(async () => await save({ [key]: '' }))}>Remove {name}</Button>
            )}
          </div>
        </div>
      )}
      {error !== undefined && <Failure what={`Could not remove the ${name}`} error={error} />}
      {current !== '' && children}
      <SettingForm
        name={name}
        readOnly={readOnly}
        isChanged={url !== ''}
        onSave={async () => await save({ [key]: url }) && setUrl('')}
      >
        <Field
          label={current === '' ? label : `New ${name} URL`}
          value={url}
          onInput={setUrl}
          placeholder={placeholder}
          hint={`${hint} Once saved, only its host is shown.`}
        />
      </SettingForm>
    </>
  )
}

export function WebhookForm (
  { session, onTested, ...props }: SectionProps & { readonly session: Session, readonly onTested: () => void }
): JSX.Element {
  const { webhook } = props.settings
  const test = async (): Promise<void> => {
    await asAdmin(session, async ({ json }) => {
      await clientOf(settingsApi, json).webhookTest()
      toast({ text: 'The webhook accepted the test message' })
    }).catch((error: unknown) => toastError('The test failed', error))
    onTested()
  }
  return (
    <>
      <p class="muted">
        This machine sends a message when a machine or a disk fails, storage is full or files have no reachable copy,
        and again when that is over. Set a webhook on every server, because a dead machine cannot report itself.
      </p>
      <UrlForm name="webhook" onTest={test} {...props}>
        {webhook.error !== undefined && (
          <Notice tone="warning">
            {webhook.pending === 0
              ? `The last test failed: ${webhook.error}.`
              : `${
                plural(webhook.pending, 'event')
              } could not be delivered: ${webhook.error}. This machine keeps trying.`}
          </Notice>
        )}
      </UrlForm>
    </>
  )
}

export function HeartbeatForm (props: SectionProps): JSX.Element {
  const { heartbeat = {} } = props.settings
  const text = heartbeatText(heartbeat, (time) => `${formatAge(time)} ago`)
  return (
    <>
      <p class="muted">
        While the files are safe, this machine requests a URL every 20 seconds. A monitoring service can then notify you
        when the requests stop, even if the whole cluster is down.
      </p>
      <UrlForm name="heartbeat" {...props}>
        {(heartbeat.withheld ?? heartbeat.error) === undefined ? <p>{text}</p> : <Notice tone="warning">{text}</Notice>}
      </UrlForm>
    </>
  )
}
