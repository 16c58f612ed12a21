/** The settings of the server that the dashboard is connected to. */
import type { JSX } from 'preact'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import type { SettingChanges } from '../../../../src/config/settings/types.ts'
import { membersOf } from '../../session/members.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin, loadSettings } from '../../ui/admin.tsx'
import { LimitForm } from './bandwidth.tsx'
import '../../styles/settings.css'
import { Button, ErrorState, Facts, Loading, Notice, Panel, Tag } from '../../ui/index.ts'
import { formatBytes, toast, toastError, useInterval, useLoaded } from '../../ui/index.ts'
import { refreshSpaces } from '../overview/use-health.ts'
import { storeLabels } from '../storage.tsx'
import { HeartbeatForm, WebhookForm } from './alerts.tsx'
import { Bin } from './bin.tsx'
import { Customers } from './customers.tsx'
import { Denials } from './denials.tsx'
import { CopiesForm, NameForm, PortableForm, RepairForm, StorageForm } from './forms.tsx'
import { Tokens } from './tokens.tsx'

export function PeerSettings (
  { session, onRenamed }: { readonly session: Session, readonly onRenamed: () => void }
): JSX.Element {
  const [loaded, reload] = useLoaded(
    session,
    'settings',
    async (signal) => await unlessNotFound(loadSettings(session, { signal }))
  )
  // Poll, because no event reports a change of the storage metrics.
  useInterval(reload, 10_000)
  if (loaded.kind === 'loading') return <Loading />
  if (loaded.kind === 'failed') {
    return <ErrorState title="Could not load the settings" error={loaded.error} onRetry={reload} />
  }
  const access = loaded.value
  if (access === undefined) {
    return (
      <Notice>
        This machine runs Go IPFS Cluster or an older pinswarm, so its settings can only be changed in its service.json.
      </Notice>
    )
  }
  const { settings } = access
  const { values, disk, needs_restart: waiting } = settings
  const save = async (changes: SettingChanges): Promise<boolean> => {
    const saved = await asAdmin(
      session,
      async ({ json }) => await clientOf(settingsApi, json).settingsChange({ body: changes })
    ).finally(reload)
    if (saved !== undefined) toast({ text: 'Saved and in effect' })
    if (changes.peername !== undefined) {
      onRenamed()
      membersOf(session).refresh()
    }
    if (changes.storage_max !== undefined) refreshSpaces()
    return saved !== undefined
  }
  const unlock = (): void => {
    asAdmin(session, async () => reload()).catch((error: unknown) => toastError('Could not unlock', error))
  }
  const reloadStorage = (): void => {
    reload()
    refreshSpaces()
  }
  const props = { settings, save }
  const ownOnly = <Tag>This machine only</Tag>
  // The keys reset a form when its saved value changes.
  return (
    <>
      {!settings.is_admin && (
        <Notice>
          <div class="setting-current">
            <span>Changing settings needs the admin token of this machine.</span>
            <Button onClick={unlock}>Unlock</Button>
          </div>
        </Notice>
      )}
      {waiting.length > 0 && (
        <Notice tone="warning">
          Restart pinswarm to apply these changes in its service.json: {waiting.join(', ')}.
        </Notice>
      )}
      <Panel title="This machine" aside={ownOnly}>
        <NameForm
          key={values.peername}
          session={session}
          saved={values.peername}
          readOnly={settings.read_only.peername}
          onSave={async (peername) => await save({ peername })}
        />
        {values.portable !== undefined && <PortableForm key={String(values.portable)} {...props} />}
      </Panel>
      <Panel title="Storage" aside={ownOnly}>
        <StorageForm key={values.storage_max} {...props} />
        <Facts
          items={[
            ['Location', storeLabels[settings.store]],
            ...disk === undefined
              ? []
              : [['Disk', `${formatBytes(disk.free)} free of ${formatBytes(disk.size)}`] as const]
          ]}
        />
        <Bin session={session} settings={settings} onChanged={reloadStorage} />
      </Panel>
      {values.upload_limit !== undefined && (
        <Panel title="Bandwidth" aside={ownOnly}>
          <LimitForm key={`up ${values.upload_limit}`} name="upload_limit" {...props} />
          <LimitForm key={`down ${values.download_limit}`} name="download_limit" {...props} />
          <p class="field-note">
            The limits apply to files that travel between machines or through share links. Pings, changes to the list of
            files and the connection to this dashboard are not limited.
            {settings.store === 'kubo' && ' Neither is kubo’s own traffic.'}
          </p>
        </Panel>
      )}
      <Panel title="Copies and repair" aside={<Tag>Set the same on every machine</Tag>}>
        <CopiesForm
          key={`${values.replication_factor_min} ${values.replication_factor_max}`}
          session={session}
          {...props}
        />
        <RepairForm key={String(values.repair)} {...props} />
      </Panel>
      <Panel title="Alerts" aside={ownOnly}>
        <WebhookForm session={session} onTested={reload} {...props} />
      </Panel>
      {settings.heartbeat !== undefined && (
        <Panel title="Heartbeat" aside={ownOnly}>
          <HeartbeatForm {...props} />
        </Panel>
      )}
      <Panel title="API tokens" aside={ownOnly}>
        <p class="muted">A token lets a script or an app use this machine’s API with limited rights.</p>
        {settings.is_admin ? <Tokens session={session} access={access} /> : (
          <div class="view-actions">
            <Button onClick={unlock}>Show tokens</Button>
          </div>
        )}
      </Panel>
      {settings.is_admin && <Customers session={session} access={access} />}
      <Denials session={session} />
    </>
  )
}
