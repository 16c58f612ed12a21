/** The options of `pinswarm` itself. */
import { type Values, versionFlag } from '../cli/flags.ts'
import { clientFlags } from '../client.ts'
import { commonFlags, peerFlags } from './flags.ts'

export const startFlags = { ...commonFlags, ...clientFlags, ...peerFlags, version: versionFlag } as const
export type StartFlags = Values<typeof startFlags>
