/** Changing the cluster secret: configurations between the old secret and the new one. */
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

/** The secret that the document has; empty where it has none. */
export function secretOf (document: JsonObject): string {
  let found = ''
  replaced(document, 'cluster', (section) => {
    found = textOf(section, 'secret')
    return section
  })
  return found
}

/** Whether the document still has secrets that it is leaving. */
export function isRotating (document: JsonObject): boolean {
  let found = false
  replaced(document, 'cluster', (section) => {
    found = listOf(section, 'previous_secrets').length > 0
    return section
  })
  return found
}

/**
 * Makes `next` the secret of the document. The peer still accepts and reaches members with the former secret. Throws
 * InvalidConfigError if there is no former secret, or if there are too many already. The error never holds a secret.
 */
export const withNewSecret = (document: JsonObject, next: string): JsonObject => {
  if (secretOf(document) === '') throw new InvalidConfigError('cluster.secret', 'there is none to change: it is empty')
  return replaced(document, 'cluster', (section) => {
    const former = textOf(section, 'secret')
    if (former.toLowerCase() === next.toLowerCase()) return section
    const previous = [former, ...listOf(section, 'previous_secrets')].filter((secret) =>
      secret.toLowerCase() !== next.toLowerCase()
    )
    if (previous.length > maxPreviousSecrets) {
      throw new InvalidConfigError(
        'cluster.previous_secrets',
        `holds ${previous.length - 1} already: finish the last change first`
      )
    }
    const rest = without(section, 'previous_secrets')
    return { ...rest, [spellingOf(rest, 'secret') ?? 'secret']: next, previous_secrets: previous }
  })
}

/** The document that knows its own secret only. */
export const withoutPreviousSecrets = (document: JsonObject): JsonObject =>
  replaced(document, 'cluster', (section) => without(section, 'previous_secrets'))
