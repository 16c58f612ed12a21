/** `ipfs-cluster-ctl ipfs verify`. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asBigInt, asBoolean, asInteger, asObject, asText } from '../../../../src/base/encoding/go/json.ts'
import type { CtlContext } from '../command.ts'
import { command, DamageError, toggle } from '../command.ts'
import { supported } from '../editing.ts'
import { humanBytes } from '../format/humanize.ts'
import { isInteractive } from '../progress/progress.ts'

/** Interval between progress lines if the output is not a terminal, in ms. */
const interval = 60_000
const clearLine = '\r\u001b[K'
const count = (step: JsonObject, name: string): number => asInteger(step[name], name)

function formatCheck (pin: JsonObject): string {
  const [name, error] = [asText(pin['name'], 'name'), asText(pin['error'], 'error')]
  const missing = pin['missing'] === undefined ? undefined : count(pin, 'missing')
  const corrupt = pin['corrupt'] === undefined ? 0 : count(pin, 'corrupt')
  // Show the error text only if the status is `pinned` or `pin_error`, because the text may then reveal a failing disk.
  // Any other status already explains the problem.
  const hasReason = ['pinned', 'pin_error'].includes(asText(pin['status'], 'status')) && corrupt === 0
  const reason = hasReason && pin['mended'] === undefined && error !== '' ? [error] : []
  return [
    asText(pin['cid'], 'cid'),
    ...name === '' ? [] : [name],
    asText(pin['status'], 'status').toUpperCase(),
    ...corrupt === 0 ? [] : [`${plural(corrupt, 'block')} corrupt`],
    ...missing === undefined || (missing === 0 && corrupt > 0)
      ? []
      : [missing === 0 ? 'all blocks present' : `at least ${plural(missing, 'block')} missing`],
    ...reason,
    ...pin['mended'] === undefined ? [] : [asBoolean(pin['mended'], 'mended') ? 'repaired' : `NOT REPAIRED: ${error}`]
  ].join(' | ') + '\n'
}

/** Formats the progress line. Piped output keeps the IPFS Cluster term "pin", because scripts parse the last line. */
const progressText = (progress: JsonObject, isPlain: boolean): string =>
  `${count(progress, 'checked')} of ${plural(count(progress, 'pins'), isPlain ? 'file' : 'pin')} checked, ${
    count(progress, 'damaged')
  } damaged, ${count(progress, 'mended')} repaired, ${humanBytes(asBigInt(progress['bytes'], 'bytes'))} read`

/**
 * Lists or drops the orphaned pins (those that are not in the pinset), and returns their CIDs. With JSON output, they
 * appear only in the final summary, because scripts treat every other printed JSON value as a report of damage.
 */
async function orphansOf (
  { client, out, signal }: Pick<CtlContext, 'client' | 'out' | 'signal'>,
  drop: boolean
): Promise<readonly string[]> {
  const cids: string[] = []
  const orphans = client.orphanedPins({ drop, signal })
  try {
    for await (const orphan of drop ? supported(orphans, 'drop orphans') : orphans) {
      const cid = asText(orphan['cid'], 'cid')
      cids.push(cid)
      if (out.encoding === 'text') await out.text(`${cid} | not in the pinset${drop ? ' | moved to the bin' : ''}\n`)
    }
  } catch (error) {
    // Ignore a 404 response, because earlier releases lack the route for orphaned pins.
    if (!(error instanceof Error && 'code' in error && error.code === 404)) throw error
  }
  return cids
}

export const ipfsVerify = command({
  description:
    `Checks that the IPFS node of the contacted machine holds every file allocated to it, and lists lost and damaged files. The
exit code is 4 if damage remains.

--full also reads and hashes every block of pinned content. A damaged file stops counting as a copy: the embedded store
fetches it again, and with kubo it gets the status PIN_ERROR. Nothing else is fetched without --repair.

--repair pins lost files again, fetches missing blocks and replaces corrupt ones with a copy from another machine. It never
removes a file. Content that no machine has is listed as NOT REPAIRED. To replace a block, kubo (0.39 or later) scans its
whole repository and deletes all corrupt blocks in it. Without --full, it does so only if every needed block has a replacement.

Content that the embedded store has pinned but that is not in the pinset is listed too, but does not change the exit code. --drop-orphans
moves it to the bin, and refuses while the pinset is not synchronized. To keep it, use "pin add".`,
  examples: [
    ['ipfs verify', 'list lost files'],
    ['ipfs verify --repair', 'restore them'],
    ['ipfs verify --full', 'also find missing and corrupt blocks'],
    ['--host /ip4/10.0.0.5/tcp/9094 ipfs verify', 'check another machine']
  ],
  flags: {
    full: toggle('read and hash the content of every file'),
    repair: toggle('fetch lost files and damaged blocks again'),
    dropOrphans: toggle('unpin the content of the embedded store that is not in the pinset')
  },
  run: async ({ client, flags, out, signal, err }) => {
    const isLive = isInteractive()
    let last: JsonObject = {}
    let loggedAt = Date.now()
    for await (const step of client.verify({ ...flags, signal })) {
      if (step['progress'] === undefined) {
        if (isLive) err(clearLine)
        await out.value(step, formatCheck)
        continue
      }
      last = asObject(step['progress'], 'progress')
      if (isLive) err(clearLine + progressText(last, out.isPlain))
      else if (Date.now() - loggedAt > interval) {
        err(`${progressText(last, out.isPlain)}\n`)
        loggedAt = Date.now()
      }
    }
    if (isLive) err(clearLine)
    const orphans = await orphansOf({ client, out, signal }, flags.dropOrphans)
    await out.value(
      orphans.length === 0 ? last : { ...last, orphans },
      (progress) => `${progressText(progress, out.isPlain)}\n`
    )
    if (orphans.length > 0 && !flags.dropOrphans) {
      err(
        `This machine stores ${
          plural(orphans.length, 'file')
        } outside the pinset. Keep content with "pin add", or free its space with "ipfs verify --drop-orphans".\n`
      )
    }
    const left = count(last, 'damaged') - count(last, 'mended')
    if (left > 0) {
      throw new DamageError(
        flags.repair
          ? `${plural(left, 'file')} could not be repaired`
          : `${plural(left, 'file')} damaged. Run the command again with --repair`
      )
    }
  }
})
