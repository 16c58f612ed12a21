/** The button that empties the bin of the connected server. */
import type { JSX } from 'preact'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import { ApiError } from '../../../../src/api/errors.ts'
import { parseErrorCode } from '../../../../src/base/error-codes.ts'
import type { Settings } from '../../../../src/config/settings/types.ts'
import { hrefWith } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, confirm, Failure, formatBytes, toast, useAction } from '../../ui/index.ts'

interface BinProps {
  readonly session: Session
  readonly settings: Settings
  readonly onChanged: () => void
}

export function Bin ({ session, settings: { values, storage }, onChanged }: BinProps): JSX.Element | null {
  const [isBusy, error, run] = useAction()
  const bytes = storage?.bin
  if (bytes === undefined) return null
  const name = values.peername || 'this machine'
  // Omit a size of 0. The size is measured in the background, so it may not include a recent removal yet.
  const size = bytes === 0 ? '' : ` (about ${formatBytes(bytes)})`
  const empty = async (): Promise<void> => {
    const isConfirmed = await confirm({
      title: `Empty the bin of ${name}?`,
      text: `This permanently deletes all removed content${size} from ${name}. `
        + 'Other machines keep their own bins. A removed file can then be restored only if one of them still has it.',
      action: 'Empty the bin',
      danger: true
    })
    if (!isConfirmed) return
    run(async () =>
      await asAdmin(session, async ({ json }) => {
        const outcome = await clientOf(settingsApi, json).binEmpty()
        if (outcome.error !== null) {
          throw new ApiError(500, outcome.error, { errorCode: parseErrorCode(outcome.error_code) })
        }
        toast({ text: `Emptied the bin of ${name}` })
      }).finally(onChanged)
    )
  }
  return (
    <div class="setting">
      <div class="setting-current">
        <p class="field-note">
          <a href={hrefWith(['pins'], { view: 'removed' })}>Removed files</a>{' '}
          stay in the bin for 30 days. If new files need the space, the oldest removals are deleted sooner.
        </p>
        <Button icon="trash" busy={isBusy} onClick={() => void empty()}>Empty the bin…</Button>
      </div>
      {error !== undefined && <Failure what="Could not empty the bin" error={error} />}
    </div>
  )
}
