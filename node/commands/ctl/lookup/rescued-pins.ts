/** Finds the pins in which `publish` has kept other people's files. */
import { toArray } from '../../../../src/base/async/to-array.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { rescueMetadata, rescuePrefix } from '../../../folders/send/rescue-storage.ts'
import type { CtlContext } from '../command.ts'
import { unlessUnsupported } from '../overview.ts'

/** Returns the sorted names of these pins. A user who renames one has adopted it, so it is left out. */
export async function rescuedPins ({ client, signal }: CtlContext): Promise<readonly string[]> {
  const pins = await unlessUnsupported(toArray(client.allocations({ metadata: rescueMetadata, signal }))) ?? []
  return pins.map((pin) => asText(pin['name'], 'name')).filter((name) => name.includes(rescuePrefix(''))).sort()
}
