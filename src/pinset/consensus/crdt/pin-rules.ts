import type { Rules } from '../../crdt-map/rules.ts'

/**
 * Accepts only keys that have the form of a pin key: a slash followed by upper-case base32. Changes to other keys are
 * ignored, since Go peers do not list them either.
 */
export const pinRules: Rules = { refusal: (key) => /^\/[A-Z2-7]+$/.test(key) ? undefined : 'not a pin key' }
