/**
 * JSON lines for verification results: `{"cid","name","status","missing","corrupt","mended","error"}` for each pin,
 * interleaved with `{"progress":{…}}`.
 */
import type { VerifyProgress, VerifyStep } from '../../cluster/ipfs/verify.ts'
import type { Json, JsonObject } from '../../encoding/go/json.ts'
import { asBoolean, asInteger, asObject, asText } from '../../encoding/go/json.ts'
import { cidOf } from './ids.ts'
import { statusOf } from './status.ts'

export const verifyStepToJson = (step: VerifyStep): JsonObject => {
  if ('progress' in step) return { progress: { ...step.progress } }
  const { cid, name, status, missing, corrupt, mended, error } = step.pin
  return { cid: cid.toString(), name, status, missing, corrupt, mended, error: error === '' ? undefined : error }
}

const progressFromJson = (value: JsonObject): VerifyProgress => {
  const count = (name: string): number => asInteger(value[name], `progress.${name}`)
  return {
    pins: count('pins'),
    checked: count('checked'),
    damaged: count('damaged'),
    mended: count('mended'),
    bytes: count('bytes')
  }
}

export function verifyStepFromJson (value: Json): VerifyStep {
  const step = asObject(value, 'verify')
  if (step['progress'] !== undefined) return { progress: progressFromJson(asObject(step['progress'], 'progress')) }
  return {
    pin: {
      cid: cidOf(step['cid'], 'cid'),
      name: asText(step['name'], 'name'),
      status: statusOf(step['status']),
      error: asText(step['error'], 'error'),
      missing: step['missing'] === undefined ? undefined : asInteger(step['missing'], 'missing'),
      corrupt: step['corrupt'] === undefined ? undefined : asInteger(step['corrupt'], 'corrupt'),
      mended: step['mended'] === undefined ? undefined : asBoolean(step['mended'], 'mended')
    }
  }
}
