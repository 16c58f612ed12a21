/** Shows the headline: in full on the overview, and in short on the other pages. */
import type { JSX } from 'preact'
import type { Headline } from '../../../../src/api/overview/headline.ts'
import type { Machine } from '../../../../src/api/overview/machines.ts'
import { machinesAre } from '../../../../src/api/overview/phrases.ts'
import { isFull } from '../../../../src/features/alerts/machines.ts'
import { hrefOf, hrefWith } from '../../route.ts'
import type { IconName, Tone } from '../../ui/index.ts'
import { Button, Icon, LinkButton } from '../../ui/index.ts'
import { withCode } from '../../ui/with-code.tsx'

const icons: Readonly<Record<Tone, IconName>> = { good: 'safe', busy: 'warning', bad: 'warning', idle: 'unknown' }

const iconOf = ({ tone, filter, isAbsence }: Headline): IconName =>
  isAbsence === true ? 'laptop' : filter === 'pending' ? 'recover' : icons[tone]

interface Props {
  readonly headline: Headline
  /** The machines that are not steady, if some files depend on such machines alone. */
  readonly unsteady: readonly Machine[]
  /** True if the cluster has no files, and the user may add some. */
  readonly isEmpty: boolean
  /** Undefined if the user may not add machines. */
  readonly onAddMachine: (() => void) | undefined
}

export function Summary ({ headline, unsteady, isEmpty, onAddMachine }: Props): JSX.Element {
  const { tone, sentence, cause, notes, filter, needsMachine = false } = headline
  return (
    <header class={`summary ${tone}`}>
      <span class="summary-icon">
        <Icon name={isEmpty ? 'folder' : iconOf(headline)} size={30} />
      </span>
      <div class="summary-text" aria-live="polite">
        <h1>
          {sentence}
          {cause !== undefined && (
            <>
              : <span>{cause}</span>
            </>
          )}
        </h1>
        {notes.length > 0 && <p>{withCode(notes.join(' '))}</p>}
        {unsteady.length > 0 && (
          <p class="view-actions">
            {unsteady.slice(0, 3).map(({ id, name }) => (
              <a key={id} href={hrefWith(['pins'], { peer: id })}>Show the files on {name}</a>
            ))}
          </p>
        )}
      </div>
      {isEmpty
        ? <LinkButton tone="primary" icon="add" href={hrefOf('add')}>Add files</LinkButton>
        : needsMachine && onAddMachine !== undefined
        ? <Button onClick={onAddMachine}>Add a machine…</Button>
        : (
          <LinkButton tone={tone === 'bad' ? 'primary' : 'plain'} href={hrefWith(['pins'], { filter })}>
            {filter === undefined ? 'Browse files' : 'Show these files'}
          </LinkButton>
        )}
    </header>
  )
}

export function ShortSummary ({ headline }: { readonly headline: Headline }): JSX.Element {
  const { tone, cause, short, filter } = headline
  const href = filter === undefined ? hrefOf('overview') : hrefWith(['pins'], { filter })
  return (
    <a class={`short-summary ${tone}`} href={href} title={cause}>
      <Icon name={iconOf(headline)} />
      <span>{short}</span>
    </a>
  )
}

export function FullDisks ({ machines }: { readonly machines: readonly Machine[] }): JSX.Element | null {
  const names = machines.filter(isFull).map(({ name }) => name)
  if (names.length === 0) return null
  return (
    <div class="banner" role="status">
      <Icon name="warning" />
      <p>
        {machinesAre(names)} full, so new files will fail there. <a href={hrefOf('overview')}>See what to do</a>
      </p>
    </div>
  )
}
