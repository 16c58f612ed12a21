/** JSON codecs for editing and restoring pins. */
import { formatTime, timeOf } from '../../encoding/go/json-time.ts'
import type { Json, JsonObject } from '../../encoding/go/json.ts'
import { asBoolean, asInteger, asList, asObject, asText } from '../../encoding/go/json.ts'
import { InvalidValueError } from '../../errors.ts'
import type { EditResult, EraseResult, PinEdit, RemovedPin, RestoreResult } from '../../pin/editing.ts'
import { pinFromJson, pinToJson } from '../../pin/pin-json.ts'
import { cidOf, entriesOf } from './ids.ts'

/** Throws InvalidValueError for a field that is not in `known`. A misspelled field must not be ignored in a write. */
export function rejectUnknown (object: JsonObject, known: readonly string[]): void {
  const unknown = Object.keys(object).find((key) => !known.includes(key))
  if (unknown !== undefined) throw new InvalidValueError(unknown.slice(0, 64), `unknown field. Use ${known.join(', ')}`)
}

function factorOf (value: Json | undefined, at: string): number | undefined {
  const factor = value == null ? undefined : asInteger(value, at)
  if (factor !== undefined && (factor < -1 || factor >= 2 ** 31)) throw new InvalidValueError(at, 'out of range')
  return factor
}

export function editFromJson (value: Json | undefined): PinEdit {
  const edit = asObject(value, 'set')
  rejectUnknown(edit, ['name', 'replication_factor_min', 'replication_factor_max', 'expire_at', 'metadata'])
  const metadata = entriesOf(edit['metadata'], 'metadata')
  if (metadata.some(([key]) => key === '')) throw new InvalidValueError('metadata', 'a key is empty')
  return {
    name: edit['name'] == null ? undefined : asText(edit['name'], 'name'),
    replicationFactorMin: factorOf(edit['replication_factor_min'], 'replication_factor_min'),
    replicationFactorMax: factorOf(edit['replication_factor_max'], 'replication_factor_max'),
    expireAt: edit['expire_at'] === undefined ? undefined : timeOf(edit['expire_at'], 'expire_at') ?? null,
    metadata: metadata.length === 0
      ? undefined
      : Object.fromEntries(metadata.map(([key, text]) => [key, text === null ? null : asText(text, 'metadata')]))
  }
}

export const resultToJson = (result: EditResult | RestoreResult): JsonObject => ({
  cid: result.cid.toString(),
  outcome: result.outcome,
  pin: result.pin && { ...pinToJson(result.pin) },
  ...'content' in result ? { content: result.content, expiry_cleared: result.expiryCleared } : {},
  error: result.error
})

/** Passes unknown outcomes through, so that the results of a newer peer stay readable. */
export function editResultFromJson (value: Json): EditResult {
  const { cid, outcome, pin, error } = asObject(value, 'result')
  return {
    cid: cidOf(cid, 'cid'),
    outcome: asText(outcome, 'outcome') as EditResult['outcome'],
    pin: pin == null ? undefined : pinFromJson(pin),
    error: error == null ? undefined : asText(error, 'error')
  }
}

export function restoreResultFromJson (value: Json): RestoreResult {
  const { outcome, content, expiry_cleared: cleared } = asObject(value, 'result')
  return {
    ...editResultFromJson(value),
    outcome: outcome as RestoreResult['outcome'],
    content: content == null ? undefined : asText(content, 'content') as RestoreResult['content'],
    expiryCleared: cleared == null ? undefined : asBoolean(cleared, 'expiry_cleared')
  }
}

export function eraseResultFromJson (value: Json): EraseResult {
  const { outcome, remaining } = asObject(value, 'result')
  return {
    ...editResultFromJson(value),
    outcome: outcome as EraseResult['outcome'],
    remaining: asList(remaining, 'remaining') as unknown as EraseResult['remaining']
  }
}

export const removedToJson = ({ pin, removedAt }: RemovedPin): JsonObject => ({
  ...pinToJson(pin),
  removed_at: formatTime(removedAt)
})

export const removedFromJson = (value: Json): RemovedPin => ({
  pin: pinFromJson(value),
  removedAt: timeOf(asObject(value, 'pin')['removed_at'], 'removed_at') ?? 0
})
