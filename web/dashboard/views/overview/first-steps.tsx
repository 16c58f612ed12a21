/** The steps that set up a cluster, shown while it has no files. */
import type { JSX } from 'preact'
import type { Machine } from '../../../../src/api/overview/machines.ts'
import { hrefOf } from '../../route.ts'
import { Badge, Button, LinkButton, Panel, plural } from '../../ui/index.ts'

interface Props {
  readonly machines: readonly Machine[]
  /** Whether to show the step that turns on alerts. False in a tab peer, which cannot change a server's settings. */
  readonly hasAlerts: boolean
  readonly onAddMachine: () => void
}

function Step (
  { title, text, children }: { readonly title: string, readonly text: string, readonly children: JSX.Element }
): JSX.Element {
  return (
    <li>
      <h3>{title}</h3>
      <p class="muted">{text}</p>
      {children}
    </li>
  )
}

export function FirstSteps ({ machines, hasAlerts, onAddMachine }: Props): JSX.Element {
  const servers = machines.filter(({ isTab }) => !isTab).length
  return (
    <Panel title="First steps">
      <ol class="first-steps">
        <Step title="Add a second machine" text="A file is safe once two machines have a copy of it.">
          {servers > 1
            ? <Badge tone="good">Done: {plural(servers, 'machine')}</Badge>
            : <Button onClick={onAddMachine}>Show how</Button>}
        </Step>
        <Step title="Add your files" text="Drop files or folders anywhere on this page.">
          <LinkButton href={hrefOf('add')}>Choose files</LinkButton>
        </Step>
        {hasAlerts && (
          <Step title="Turn on alerts" text="Get a message when a machine fails or a disk is full.">
            <LinkButton href={hrefOf('settings')}>Set up alerts</LinkButton>
          </Step>
        )}
      </ol>
    </Panel>
  )
}
