/** Converts the results of the pin editor to the lines of the REST API, which servers also send to tabs. */
import type { EditResult, RemovedPin, RestoreResult } from '../../model/pin/editing.ts'
import { pinToJson } from '../../model/pin/pin-json.ts'

export const withPinJson = <T extends EditResult | RestoreResult>({ cid, pin, ...rest }: T) => ({
  ...rest,
  cid: cid.toString(),
  pin: pin && { ...pinToJson(pin) }
})

export const removedPinJson = ({ pin, removedAt }: RemovedPin) => ({ ...pinToJson(pin), removed_at: removedAt })
