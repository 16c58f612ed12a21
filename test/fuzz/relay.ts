/** Fuzz target for the signed head announcements that peers pass on. */
import { decodeAnnouncement } from '../../src/pinset/crdt-map/relay/announcement.ts'
import { keyNamed } from '../src/features/rewards/values.ts'
import { signedAnnouncement } from '../src/pinset/crdt-map/relay/announcements.ts'
import type { Decoder } from './decoder.ts'

export const relayDecoders: readonly Decoder[] = [{
  name: 'head-announcement',
  errors: ['DecodeError'],
  seeds: async () => [(await signedAnnouncement(await keyNamed('writer'), 'topic')).bytes],
  decode: decodeAnnouncement
}]
