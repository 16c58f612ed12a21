/** Measures full listings read by one client. */
import { call } from '../load.ts'
import type { ServerRow } from './row.ts'

const listings = [
  ['/allocations?filter=all', 'allocationsFirst', 'allocations'],
  ['/pins?local=true', 'localFirst', 'local'],
  ['/pins', 'pinsFirst', 'pins']
] as const

export const list: ServerRow = {
  name: 'list',
  measure: async ({ record: note, pins, kind, settings: { profile } }, { base }) => {
    const times = profile === undefined ? 1 : 10
    for (const [path, first, total] of listings.flatMap((listing) => Array.from({ length: times }, () => listing))) {
      const response = await call(base, 'GET', path)
      if (response.lines < pins || kind.controlled && response.lines !== pins) {
        throw new Error(`GET ${path} on ${base} returned ${response.lines} lines for ${pins} pins`)
      }
      note(first, response.firstByte)
      note(total, response.total)
    }
  }
}
