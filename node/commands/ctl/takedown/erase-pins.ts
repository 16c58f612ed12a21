/** Erases many removed pins, and reports the result by machine. */
import { asList, asObject, asText } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { machineName } from '../../../../src/cluster/members/machine-name.ts'
import type { CtlContext } from '../command.ts'
import { supported } from '../editing.ts'

export const trashNote =
  'Local folders may still have the files, also in .pinswarm/trash. To empty that, pass --empty-trash to "sync" or "get --update".\n'

export const openNote = ({ sameMachine }: CtlContext): string =>
  `This server repeats the request until those machines have erased the content. To check, run: ${sameMachine} erase --list\n`

export const isRepeated = (reason: string): boolean => ['offline', 'error', 'pinned', 'kubo'].includes(reason)

/**
 * Returns true if no machine has anything left. The blocks of `pins` that other files use do not count, but those of
 * `contents` do.
 */
export async function eraseAll (
  context: CtlContext,
  pins: readonly string[],
  contents: readonly string[] = []
): Promise<boolean> {
  const { client, err, signal } = context
  const problems = new Set<string>()
  let repeats = false
  for await (
    const result of supported(client.pinErase([...new Set([...pins, ...contents])], { signal }), 'erase files')
  ) {
    const cid = asText(result['cid'], 'cid')
    if (result['outcome'] === 'failed') problems.add(`${cid} was not erased: ${asText(result['error'], 'error')}`)
    for (const copy of asList(result['remaining'], 'remaining')) {
      const [peer = '', name = '', reason = '', message] = ['peer', 'name', 'reason', 'message'].map((key) =>
        asText(asObject(copy, 'remaining')[key], key)
      )
      repeats ||= isRepeated(reason)
      if (reason !== 'shared' || contents.includes(cid)) {
        problems.add(`It may remain on ${machineName(peer, name)}: ${message}`)
      }
    }
  }
  for (const problem of problems) err(`${printable(problem)}.\n`)
  if (repeats) err(openNote(context))
  return problems.size === 0
}
