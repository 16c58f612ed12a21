/** Shows what needs a person, with the button that fixes it. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import type { Remedy, Task } from '../../../../src/api/overview/tasks.ts'
import { hrefOf, hrefWith } from '../../route.ts'
import { inventoryOf } from '../../session/inventory.ts'
import { mayChange } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, Icon, LinkButton, Panel, toast, toastError } from '../../ui/index.ts'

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
      text: settings.values.repair ? 'Automatic repair is on' : 'Restart this machine to start automatic repair'
    })
  } catch (error) {
    toastError('Could not enable repair', error)
  }
}

function RemedyButton ({ remedy, session, onOpen, onChanged }: Props & { readonly remedy: Remedy }): JSX.Element {
  const [isBusy, setBusy] = useState(false)
  const run = (action: (session: Session) => Promise<void>) => (): void => {
    setBusy(true)
    void action(session).finally(() => {
      setBusy(false)
      onChanged()
    })
  }
  switch (remedy.kind) {
    case 'replace':
      return <Button onClick={() => onOpen(remedy.machine.id)}>Replace…</Button>
    case 'add-machine':
      return <Button onClick={() => onOpen()}>Add a machine…</Button>
    case 'show-files':
      return <LinkButton href={hrefWith(['pins'], { peer: remedy.machine.id })}>Show its files</LinkButton>
    case 'raise-limit':
      return <LinkButton href={hrefOf('settings')}>Raise the limit</LinkButton>
    case 'enable-repair':
      return <Button busy={isBusy} onClick={run(enableRepair)}>Enable repair</Button>
    case 'retry':
      return <Button icon="recover" busy={isBusy} onClick={run(retry)}>Retry</Button>
  }
}

const maxShown = 6

export function Attention ({ tasks, ...props }: Props & { readonly tasks: readonly Task[] }): JSX.Element | null {
  if (tasks.length === 0) return null
  return (
    <Panel title="Needs attention">
      <ul class="tasks">
        {tasks.slice(0, maxShown).map(({ tone, title, text, remedy }) => (
          <li key={title} class={tone}>
            <Icon name="warning" size={20} />
            <div>
              <h3>{title}</h3>
              <p class="muted">{text}</p>
            </div>
            {remedy !== undefined && mayChange(props.session) && <RemedyButton remedy={remedy} {...props} />}
          </li>
        ))}
      </ul>
      {tasks.length > maxShown && <p class="muted">And {tasks.length - maxShown} more.</p>}
    </Panel>
  )
}
