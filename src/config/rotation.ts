/** Edits the configuration during a rotation of the cluster secret. */
import { isObject, spellingOf } from '../base/encoding/object-fields.ts'
import { InvalidConfigError } from '../base/errors.ts'
import { lookUp } from './document.ts'
import { replaced } from './for-go.ts'
import type { Json, JsonObject } from './json.ts'
import { maxPreviousSecrets } from './sections/cluster.ts'

function clusterValue (document: JsonObject, key: string): Json | undefined {
  const cluster = lookUp(document, 'cluster')
  return isObject(cluster) ? lookUp(cluster, key) : undefined
}

const previousSecretsOf = (document: JsonObject): readonly string[] =>
  [clusterValue(document, 'previous_secrets')].flat().filter((value) => typeof value === 'string')

const without = (section: JsonObject, key: string): JsonObject =>
  Object.fromEntries(Object.entries(section).filter(([name]) => name.toLowerCase() !== key))

/** Returns the document's cluster secret, or an empty string if it has none. */
export function secretOf (document: JsonObject): string {
  const secret = clusterValue(document, 'secret')
  return typeof secret === 'string' ? secret : ''
}

/** Returns true if the document still lists previous secrets. */
export const isRotating = (document: JsonObject): boolean => previousSecretsOf(document).length > 0

/**
 * Sets `next` as the cluster secret and keeps the current one as a previous secret, so that peers still using it can
 * connect. Throws InvalidConfigError if there is no current secret or too many previous ones. The error never contains
 * a secret.
 */
export const withNewSecret = (document: JsonObject, next: string): JsonObject => {
  const current = secretOf(document)
  if (current === '') throw new InvalidConfigError('cluster.secret', 'is empty, so there is no secret to rotate')
  return replaced(document, 'cluster', (section) => {
    if (current.toLowerCase() === next.toLowerCase()) return section
    const previous = [current, ...previousSecretsOf(document)].filter((secret) =>
      secret.toLowerCase() !== next.toLowerCase()
    )
    if (previous.length > maxPreviousSecrets) {
      throw new InvalidConfigError(
        'cluster.previous_secrets',
        `already contains ${previous.length - 1} secrets: finish the previous rotation first`
      )
    }
    const rest = without(section, 'previous_secrets')
    return { ...rest, [spellingOf(rest, 'secret') ?? 'secret']: next, previous_secrets: previous }
  })
}

/** Removes the previous secrets from the document. */
export const withoutPreviousSecrets = (document: JsonObject): JsonObject =>
  replaced(document, 'cluster', (section) => without(section, 'previous_secrets'))
