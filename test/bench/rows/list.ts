/** Measures full listings read by one client. */
import { readListing } from '../load/connection.ts'
import { costOf, withCosts } from '../process/proc.ts'
import type { ServerRow } from './row.ts'

const listings = [
  ['/allocations?filter=all', 'allocationsFirst', 'allocations'],
  ['/pins?local=true', 'localFirst', 'local'],
  ['/pins', 'pinsFirst', 'pins']
] as const

export const list: ServerRow = {
  name: 'list',
  measure: async ({ record: note, pins: accepted, kind, settings }, { base, pid }) => {
    const pins = accepted + settings.importedPins
    const times = settings.profile === undefined ? 1 : 10
    for (const [path, first, total] of listings.flatMap((listing) => Array.from({ length: times }, () => listing))) {
      if (settings.onlyTargets && total !== 'local') continue
      const { result: response, seconds } = await withCosts(
        { server: pid, client: () => process.pid },
        async () => await readListing(base, path)
      )
      if (kind.controlled ? response.lines !== pins : response.lines < accepted) {
        throw new Error(`GET ${path} on ${base} returned ${response.lines} lines for ${pins} pins`)
      }
      note(first, response.firstByte)
      note(total, response.total)
      if (total !== 'local') continue
      note('localProcessor', costOf(seconds, 1, 'server'))
      note('localClientProcessor', costOf(seconds, 1, 'client'))
    }
  }
}
