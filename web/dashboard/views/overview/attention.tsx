/** Shows what needs a person, with the button that fixes it. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import type { Action, Problem } from '../../../../src/model/problem.ts'
import { hrefOf, hrefWith } from '../../route.ts'
import { inventoryOf } from '../../session/inventory.ts'
import { mayChange } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, Icon, LinkButton, Panel, toast, toastError } from '../../ui/index.ts'
import { withCode } from '../../ui/with-code.tsx'

interface Props {
  readonly session: Session
  /** Opens the dialog of a machine, or without an ID the one that adds a machine. */
  readonly onOpen: (machine?: string) => void
  readonly onChanged: () => void
}

async function retry (session: Session): Promise<void> {
  try {
    for await (const _ of session.client.recoverAll()) continue
    inventoryOf(session).refresh()
    toast({ text: 'Retrying the failed files' })
  } catch (error) {
    toastError('Could not retry', error)
  }
}

async function enableRepair (session: Session): Promise<void> {
  try {
    const settings = await asAdmin(
      session,
      async (client) => await clientOf(settingsApi, client.json).settingsChange({ body: { repair: true } })
    )
    if (settings === undefined) return
    toast({
      text: settings.values.repair
        ? 'Automatic repair is on'
        : 'Restart pinswarm on this machine to start automatic repair'
    })
  } catch (error) {
    toastError('Could not enable repair', error)
  }
}

function ActionButton (
  { action, peer, session, onOpen, onChanged }: Props & { readonly action: Action, readonly peer: string | undefined }
): JSX.Element {
  const [isBusy, setBusy] = useState(false)
  const run = (change: (session: Session) => Promise<void>) => (): void => {
    setBusy(true)
    void change(session).finally(() => {
      setBusy(false)
      onChanged()
    })
  }
  switch (action) {
    case 'replace':
      return <Button onClick={() => onOpen(peer)}>Start or replace…</Button>
    case 'add-machine':
      return <Button onClick={() => onOpen()}>Add a machine…</Button>
    case 'show-files':
      return peer === undefined
        ? <LinkButton href={hrefWith(['pins'], { filter: 'unavailable' })}>Show these files</LinkButton>
        : <LinkButton href={hrefWith(['pins'], { peer })}>Show its files</LinkButton>
    case 'raise-limit':
      return <LinkButton href={hrefOf('settings')}>Raise the limit</LinkButton>
    case 'lower-copies':
      return <LinkButton href={hrefOf('settings')}>Change the copies</LinkButton>
    case 'enable-repair':
      return <Button busy={isBusy} onClick={run(enableRepair)}>Enable repair</Button>
    case 'retry':
      return <Button icon="recover" busy={isBusy} onClick={run(retry)}>Retry</Button>
  }
}

const maxShown = 6

export function Attention ({ tasks, ...props }: Props & { readonly tasks: readonly Problem[] }): JSX.Element | null {
  if (tasks.length === 0) return null
  return (
    <Panel title="Needs attention">
      <ul class="tasks">
        {tasks.slice(0, maxShown).map(({ title, advice, action, peer, isUrgent }) => (
          <li key={title} class={isUrgent === true ? 'bad' : 'busy'}>
            <Icon name="warning" size={20} />
            <div>
              <h3>{withCode(title)}</h3>
              <p class="muted">{withCode(advice)}</p>
            </div>
            {action !== undefined && mayChange(props.session) && (
              <ActionButton action={action} peer={peer} {...props} />
            )}
          </li>
        ))}
      </ul>
      {tasks.length > maxShown && <p class="muted">And {tasks.length - maxShown} more.</p>}
    </Panel>
  )
}
