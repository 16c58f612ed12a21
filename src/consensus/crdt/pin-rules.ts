import type { Rules } from '../../replica/rules.ts'

/**
 * Ignores changes to keys that are not pin keys (a slash followed by upper-case base32). Go peers do not list such keys
 * either.
 */
export const pinRules: Rules = { refusal: (key) => /^\/[A-Z2-7]+$/.test(key) ? undefined : 'not a pin key' }
