/** The form for pinning content that already exists on the network. */
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { errorText } from '../../../../src/base/component.ts'
import { contentPathOf, readContentName } from '../../../../src/base/encoding/content-name.ts'
import { titleOf } from '../../actions.ts'
import { navigate } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import { Button, Failure, Field, Panel, plural, toast } from '../../ui/index.ts'
import type { OptionsError } from '../pin-options.tsx'
import { emptyOptions, OptionsFields, requestFrom } from '../pin-options.tsx'
import type { NamedList } from './list.tsx'
import { ListSummary, readList, RunProgress, usePinRun } from './list.tsx'

/** Returns the content path in the text, or undefined if it contains none. */
export function targetOf (text: string): string | undefined {
  try {
    return contentPathOf(readContentName(text))
  } catch {
    return undefined
  }
}

export function PinForm ({ session }: { readonly session: Session }): JSX.Element {
  const [target, setTarget] = useState('')
  const [draft, setDraft] = useState(emptyOptions)
  const [targetError, setTargetError] = useState<string>()
  const [optionsError, setOptionsError] = useState<OptionsError>()
  const [failure, setFailure] = useState<unknown>()
  const [busy, setBusy] = useState(false)
  const [named, setNamed] = useState<NamedList>()
  const file = useRef<HTMLInputElement>(null)
  const run = usePinRun(session)
  const loadList = async (title: string, content: string | Blob): Promise<void> => {
    setTargetError(undefined)
    try {
      const read = await readList(title, content)
      const { pins, refused, unexplained, ignored } = read.list
      if (pins.length + refused.length + unexplained.length + ignored.length > 0) setNamed(read)
      else setTargetError(`No CIDs found in ${title}`)
    } catch (error) {
      setTargetError(errorText(error))
    }
  }
  const pin = async (): Promise<void> => {
    const path = targetOf(target)
    const parsed = requestFrom(draft)
    if (named === undefined && path === undefined) {
      return setTargetError('Enter a CID, an IPFS path or a gateway URL.')
    }
    if ('error' in parsed) return setOptionsError(parsed.error)
    if (named !== undefined) {
      setNamed(undefined)
      return await run.start(named.list.pins, parsed.request)
    }
    setBusy(true)
    setFailure(undefined)
    try {
      const done = await session.client.pin(path ?? '', parsed.request)
      toast({ text: `Pinned ${titleOf(done)}` })
      navigate('pins', done.cid.toString())
    } catch (error) {
      setFailure(error)
      setBusy(false)
    }
  }
  const onFile = (chosen: File | undefined): void => {
    if (chosen !== undefined) void loadList(chosen.name, chosen)
  }
  const onPaste = (event: ClipboardEvent): void => {
    const text = event.clipboardData?.getData('text') ?? ''
    // If the text has several lines, treat it as a list of CIDs, because the single-line input would join the lines.
    if (!text.trim().includes('\n') || !(event.target instanceof HTMLInputElement) || event.target.type !== 'text') {
      return
    }
    event.preventDefault()
    void loadList('Pasted text', text)
  }
  const onDrop = (event: DragEvent): void => {
    const dropped = event.dataTransfer?.files[0]
    if (dropped === undefined) return
    event.preventDefault()
    event.stopPropagation()
    onFile(dropped)
  }
  return (
    <Panel title="By CID or path">
      <div
        class="form"
        onPaste={onPaste}
        onDragOver={(event) => {
          event.preventDefault()
        }}
        onDrop={onDrop}
      >
        <form
          class="form"
          onSubmit={(event) => {
            event.preventDefault()
            void pin()
          }}
        >
          {named !== undefined
            ? (
              <ListSummary
                named={named}
                onChange={setNamed}
              />
            )
            : (
              <Field
                label="CID or path"
                value={target}
                onInput={(value) => {
                  setTarget(value)
                  setTargetError(undefined)
                }}
                error={targetError}
                mono
                placeholder="bafy… or /ipfs/…"
                hint="Gateway URLs also work. To pin many CIDs, paste a list or drop a file here."
                required
              />
            )}
          <OptionsFields
            session={session}
            draft={draft}
            onChange={(next) => {
              setDraft(next)
              setOptionsError(undefined)
            }}
            error={optionsError}
            hasName={named === undefined || named.list.pins.length === 1}
          />
          {failure !== undefined && <Failure what="Could not pin" error={failure} />}
          <div class="form-actions">
            <Button
              type="submit"
              tone="primary"
              disabled={named?.list.pins.length === 0}
              busy={busy || run.state?.kind === 'running'}
            >
              {named === undefined ? 'Pin' : `Pin ${plural(named.list.pins.length, 'CID')}`}
            </Button>
            {named === undefined && (
              <Button
                icon="file"
                onClick={() => {
                  file.current?.click()
                }}
              >
                Import a CID list
              </Button>
            )}
          </div>
          <input
            ref={file}
            class="sr-only"
            type="file"
            accept=".txt,.csv,.tsv,.json,.ndjson,.jsonl,.yaml,.yml,.md,text/*,application/json"
            tabIndex={-1}
            aria-label="List of CIDs"
            onChange={(event) => {
              onFile(event.currentTarget.files?.[0])
              event.currentTarget.value = ''
            }}
          />
        </form>
        <RunProgress session={session} />
      </div>
    </Panel>
  )
}
