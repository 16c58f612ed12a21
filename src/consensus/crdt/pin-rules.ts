import type { Rules } from '../../replica/rules.ts'

/** Ignores changes to keys that do not identify a pin. Go peers do not list them either. */
export const pinRules: Rules = { refusal: (key) => /^\/[A-Z2-7]+$/.test(key) ? undefined : 'no key of a pin' }
