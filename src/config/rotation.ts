/** Edits the configuration during a rotation of the cluster secret. */
import { spellingOf } from '../encoding/object-fields.ts'
import { InvalidConfigError } from '../errors.ts'
import { replaced } from './for-go.ts'
import type { JsonObject } from './json.ts'
import { maxPreviousSecrets } from './sections/cluster.ts'

const textOf = (section: JsonObject, key: string): string => {
  const name = spellingOf(section, key)
  const value = name === undefined ? undefined : section[name]
  return typeof value === 'string' ? value : ''
}

const listOf = (section: JsonObject, key: string): readonly string[] => {
  const name = spellingOf(section, key)
  return [name === undefined ? [] : section[name] ?? []].flat().filter((value) => typeof value === 'string')
}

const without = (section: JsonObject, key: string): JsonObject =>
  Object.fromEntries(Object.entries(section).filter(([name]) => name.toLowerCase() !== key))

/** Returns the document's cluster secret, or an empty string if it has none. */
export function secretOf (document: JsonObject): string {
  let found = ''
  replaced(document, 'cluster', (section) => {
    found = textOf(section, 'secret')
    return section
  })
  return found
}

/** Returns true if the document still lists previous secrets. */
export function isRotating (document: JsonObject): boolean {
  let found = false
  replaced(document, 'cluster', (section) => {
    found = listOf(section, 'previous_secrets').length > 0
    return section
  })
  return found
}

/**
 * Sets `next` as the cluster secret and keeps the current one as a previous secret, so that peers still using it can
 * connect. Throws InvalidConfigError if there is no current secret or too many previous ones. The error never contains
 * a secret.
 */
export const withNewSecret = (document: JsonObject, next: string): JsonObject => {
  if (secretOf(document) === '') {
    throw new InvalidConfigError('cluster.secret', 'is empty, so there is no secret to rotate')
  }
  return replaced(document, 'cluster', (section) => {
    const current = textOf(section, 'secret')
    if (current.toLowerCase() === next.toLowerCase()) return section
    const previous = [current, ...listOf(section, 'previous_secrets')].filter((secret) =>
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
